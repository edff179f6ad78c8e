# .buildkite/pipeline.yml
steps:
  - label: Release
    if: build.tag != null
    env:
      GATEHOUSE_URL: https://gatehouse.example.com
      GATEHOUSE_PROJECT: payments
    commands:
      - make images              # your build and tests: docker buildx build --push --metadata-file api.json
      - curl -fsSL "$$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
      - python3 gatehouse register api.json --report 'reports/api/*.xml'
      - python3 gatehouse release
      - python3 gatehouse request production --wait --timeout 2h
