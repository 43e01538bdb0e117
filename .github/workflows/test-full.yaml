# Runs all of make test-full, each part on a runner of its own.
name: Test in full

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yaml

  part:
    uses: ./.github/workflows/make.yaml
    with:
      target: ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        # A test in hack/suites compares this list with the plan of make test-full.
        target:
          - e2e-sandboxes
          - integration
          - property
          - property-reuse
          - test-abuse
          - test-browser
          - test-cgroup-v2
          - test-chaos
          - test-coding-agent
          - test-doctor
          - test-e2b-python
          - test-full-root
          - test-groups
          - test-volumes
          - test-work
          - test-gpus
          - test-defaults
          - test-hosts
          - test-network
          - test-services
          - test-gvisor
          - test-ha
          - test-harbor
          - test-scores
          - test-oracles
          - test-docker-cpython
          - test-docker-tasks
          - test-images
          - test-inspect
          - test-inspect-batch
          - test-inspect-reuse
          - test-install
          - test-isolation
          - test-approval
          - test-manual
          - test-accounting
          - test-nodes
          - test-oldest-kubernetes
          - test-quickstart
          - test-release
          - test-templates
          - test-snapshot-faults
          - test-suspension-faults
          - test-snapshot-store
          - test-snapshots
          - test-reuse
          - test-handovers
          - test-upgrade
          - test-webapps
          - verify-slow
