name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.target }} (Python ${{ matrix.python }})
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.13"]  # the oldest supported version, and the image's
        target: [lint, test, test-slow, test-mlflow, test-cluster]
        exclude:
          - { target: lint, python: "3.13" }
        include:
          - { target: lint, minutes: 15 }
          - { target: test, minutes: 45 }
          - { target: test-slow, minutes: 60 }
          - { target: test-mlflow, minutes: 20 }
          - { target: test-cluster, minutes: 25 }
    timeout-minutes: ${{ matrix.minutes }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      # .ci/run installs the Kubernetes binaries with micromamba.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.target }}
        env:
          PYTHON: python3
