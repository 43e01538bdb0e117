name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yaml

  verify:
    uses: ./.github/workflows/make.yaml
    with:
      target: verify-slow

  release:
    needs: [test, verify]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27.x"
          cache: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - name: Build the release and push its images
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          make release VERSION="$GITHUB_REF_NAME" REGISTRY="ghcr.io/${GITHUB_REPOSITORY,,}" PUSH=true
      # A release's files cannot be in folders, and the chart and the npm package have the same name. So the whole of dist/ is attached as one
      # archive. The files at its top are also attached one by one, because the krew manifest links to them.
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          archive="$RUNNER_TEMP/omnia-sandboxes-$GITHUB_REF_NAME-dist.tar.gz"
          tar -czf "$archive" dist
          mapfile -t files < <(find dist -maxdepth 1 -type f)

          flags=(--draft --verify-tag --title "$GITHUB_REF_NAME")
          flags+=(--notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md).")
          if [[ $GITHUB_REF_NAME == *-* ]]; then
            flags+=(--prerelease)
          fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" "$archive" "${files[@]}"
