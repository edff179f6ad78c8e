# azure-pipelines.yml
trigger:
  tags: {include: ["*"]}
pr: none
variables:
  GATEHOUSE_URL: https://gatehouse.example.com
  GATEHOUSE_PROJECT: payments
jobs:
  - job: build
    steps:
      - checkout: self
        fetchDepth: "0"          # full history, so that authors cannot approve their own changes
      - bash: make images        # your build and tests: docker buildx build --push --metadata-file api.json
      - bash: |
          set -e
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          python3 gatehouse register api.json --report 'reports/api/*.xml'
          python3 gatehouse register worker.json --report 'reports/worker/*.xml'
          python3 gatehouse release
        env:
          SYSTEM_ACCESSTOKEN: $(System.AccessToken)  # to request the pipeline's own OIDC token
  - job: deploy                  # a separate job, so that rerunning it does not rebuild
    dependsOn: build
    steps:
      - bash: |
          set -e
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          exec python3 gatehouse request production --wait --timeout 50m
        env:
          SYSTEM_ACCESSTOKEN: $(System.AccessToken)
