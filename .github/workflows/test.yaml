name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/make.yaml
    with:
      target: test
