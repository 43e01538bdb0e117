name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # These targets install Debian packages, such as Chromium, so they run in a Debian container.
  check:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: golang:1.26-bookworm
      options: --init --cap-add=SYS_PTRACE --shm-size=1g # the tests of pkg/files trace a process
    strategy:
      fail-fast: false
      matrix:
        target: [verify, unit, test-release-tool, test-clients, test-browser]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make ${{ matrix.target }}

  # The local cluster needs a whole machine. These suites build no image from Debian's packages.
  cluster:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [integration, property, test-formats]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26.x"
          cache: false # the tests run as root, which has caches of its own
      - name: Stop Docker, whose firewall rules drop the traffic of pods
        run: |
          sudo systemctl stop docker.socket docker.service containerd.service
          sudo iptables --policy FORWARD ACCEPT
      - run: sudo env "PATH=$PATH" make ${{ matrix.target }}

  # The runner must be a Debian machine on which jobs run as root. Pull requests never run there.
  all:
    name: make test
    if: vars.DEBIAN_RUNNER != '' && github.event_name == 'push'
    runs-on: ${{ vars.DEBIAN_RUNNER }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26.x"
          cache: false
      - run: make test
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results
          path: test-results/
      - if: always()
        run: make cluster-down
