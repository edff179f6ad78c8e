# .github/workflows/release.yml
name: Release
on:
  push:
    tags: ["**"]
permissions:
  contents: read
  id-token: write                # authenticate with OIDC instead of a stored secret
env:
  GATEHOUSE_URL: https://gatehouse.example.com
  GATEHOUSE_PROJECT: payments
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0         # full history, so that authors cannot approve their own changes
      - run: make images         # your build and tests: docker buildx build --push --metadata-file api.json
      - run: |
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          python3 gatehouse register api.json --report 'reports/api/*.xml'
          python3 gatehouse register worker.json --report 'reports/worker/*.xml'
          python3 gatehouse release
  deploy:                        # a separate job, so that rerunning it does not rebuild
    needs: build
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - run: |
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          exec python3 gatehouse request production --wait --timeout 2h
