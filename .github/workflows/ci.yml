name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    if: github.event_name != 'schedule'
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        target:
          - lint
          - test
          - test-integration
          - test-connectors
          - test-sandbox
          - test-programs
          - test-system
          - test-browser
          - test-faults
          - test-upgrades
          - test-journeys
          - test-runners
          - test-mlflow
          - test-managed-mlflow
          - test-cluster
          - test-argocd
          - test-serving
          - test-image
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The image lane upgrades from the commit of the previous release.
          fetch-depth: ${{ matrix.target == 'test-image' && '0' || '1' }}
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      # .ci/run installs the Kubernetes binaries with micromamba.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Ubuntu restricts the user namespaces in which these lanes are isolated.
      - if: matrix.target == 'test-runners' || matrix.target == 'test-managed-mlflow'
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run ${{ matrix.target }}
        env:
          PYTHON: python3

  nightly:
    if: github.event_name == 'schedule'
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        target: [drills, coverage, audit]
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.target }}
        env:
          PYTHON: python3
