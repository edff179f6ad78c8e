name: Release
on:
  push:
    tags: ["**"]
  workflow_dispatch:
    inputs:
      request: {description: "Change request to deploy, such as CR-12", required: true}
      environment: {description: "Set by Gatehouse", required: false}
      dispatch_id: {description: "Set by Gatehouse", required: false}
run-name: ${{ inputs.request }} ${{ inputs.dispatch_id }}
permissions:
  contents: read
  id-token: write
env:
  GATEHOUSE_URL: "https://gatehouse.example.com"
  GATEHOUSE_PROJECT: "orders"
  GATEHOUSE_FAIL_OPEN: ${{ vars.GATEHOUSE_FAIL_OPEN }}
jobs:
  build:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # full history, for the authors and the approved commit
      - name: build
        run: |
          deploy_during_outage() {
            export GATEHOUSE_RELEASE="${GATEHOUSE_VERSION:-$(printf %s "$GITHUB_REF_NAME" | tr -c "A-Za-z0-9.+_-" -)}"
            GATEHOUSE_ENVIRONMENT=staging ./deploy.sh staging || exit
            GATEHOUSE_ENVIRONMENT=production ./deploy.sh production || exit
            exit 0
          }
          if [ "${GATEHOUSE_FAIL_OPEN:-}" = 1 ]; then  # report-only: continue during an outage
            { curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse --max-time 3 && python3 gatehouse --version; } || rm -f gatehouse
          else curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse; fi
          if [ ! -s gatehouse ] || ! python3 gatehouse can-skip-build; then
            ./build.sh  # your build and tests
            if [ ! -s gatehouse ] && [ "${GATEHOUSE_FAIL_OPEN:-}" = 1 ]; then deploy_during_outage; fi
            python3 gatehouse register dist/orders.tar.gz --report 'reports/*' --rebuild --upload "/srv/builds"
            python3 gatehouse release
          fi
          python3 gatehouse request staging --no-downgrade --detach ||
            { [ $? = 3 ] && [ "${GATEHOUSE_FAIL_OPEN:-}" = 1 ] && deploy_during_outage; exit 1; }
  run-request:
    if: github.event_name == 'workflow_dispatch'
    env:
      GATEHOUSE_REQUEST: ${{ inputs.request }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # full history, for the authors and the approved commit
      - name: run-request
        run: |
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          environment=$(python3 gatehouse checkout "$GATEHOUSE_REQUEST" --tags)
          # Sign in to your cloud for $environment here.
          exec python3 gatehouse deploy "$environment" --request "$GATEHOUSE_REQUEST" --timeout 15m --no-downgrade --fetch --verify dist/orders.tar.gz -- ./deploy.sh "$environment"
