# .buildkite/pipeline.yml
env:
  GATEHOUSE_URL: https://gatehouse.example.com
  GATEHOUSE_PROJECT: payments
steps:
  - label: Build
    key: build
    if: build.tag != null
    commands:
      - make images              # your build and tests: docker buildx build --push --metadata-file api.json
      - curl -fsSL "$$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
      - python3 gatehouse register api.json --report 'reports/api/*.xml'
      - python3 gatehouse register worker.json --report 'reports/worker/*.xml'
      - python3 gatehouse release
  - label: Deploy                # a separate step, so that retrying it does not rebuild
    key: deploy
    depends_on: build
    if: build.tag != null
    commands:
      - curl -fsSL "$$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
      - exec python3 gatehouse request production --wait --timeout 2h
