# azure-pipelines.yml
trigger:
  tags: {include: ["v*"]}
steps:
  - checkout: self
    fetchDepth: 0                # full history, so that authors cannot approve their own changes
  - bash: make images            # your build and tests: docker buildx build --push --metadata-file api.json
  - bash: |
      set -e
      curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
      python3 gatehouse register api.json --report 'reports/api/*.xml'
      python3 gatehouse release
      python3 gatehouse request production --wait --timeout 50m
    env:
      GATEHOUSE_URL: https://gatehouse.example.com
      GATEHOUSE_PROJECT: payments
      GATEHOUSE_SERVICE_CONNECTION_ID: 00000000-0000-0000-0000-000000000000
      SYSTEM_ACCESSTOKEN: $(System.AccessToken)
