# Runs one target of the Makefile on Debian 12.
name: Make

on:
  workflow_call:
    inputs:
      target:
        type: string
        required: true

permissions:
  contents: read

jobs:
  make:
    name: make ${{ inputs.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: golang:1.27-bookworm
      # The local cluster runs a kubelet and a container runtime in here.
      options: --privileged --cgroupns=host --init --shm-size=1g
      volumes:
        - /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0 # test-upgrade builds the last release
      - name: Let git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: astral-sh/setup-uv@v6
      - name: Install Python, because setup-python has no builds for Debian
        run: |
          uv python install 3.15
          dirname "$(uv python find 3.15)" >>"$GITHUB_PATH"
      - name: Share the mounts, as the kubelet expects
        run: mount --make-rshared /
      - if: inputs.target == 'test-oldest-kubernetes'
        uses: mamba-org/setup-micromamba@v2
      - run: make "$TARGET"
        env:
          TARGET: ${{ inputs.target }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ inputs.target }}
          include-hidden-files: true
          path: |
            test-results/
            .cluster/log/
