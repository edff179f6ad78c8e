spec:  # needs GitLab 17.11
  inputs:
    request: {description: "Change request to deploy, such as CR-12", default: ""}
    environment: {description: "Set by Gatehouse", default: ""}
    dispatch_id: {description: "Set by Gatehouse", default: ""}
---
workflow:
  name: "$[[ inputs.request ]] $[[ inputs.dispatch_id ]]"
variables:
  GATEHOUSE_REQUEST: "$[[ inputs.request ]]"

.gatehouse:
  image: python:3.13
  rules:
    - if: $CI_COMMIT_TAG && $GATEHOUSE_REQUEST == ""
  timeout: 3h
  id_tokens:
    GATEHOUSE_ID_TOKEN:
      aud: https://gatehouse.example.com
  variables:
    GATEHOUSE_URL: "https://gatehouse.example.com"
    GATEHOUSE_PROJECT: "orders"
    GIT_DEPTH: "0"  # full history, for the authors and the approved commit

build:
  extends: .gatehouse
  stage: build
  script:
    - |
      deploy_during_outage() {
        export GATEHOUSE_RELEASE="${GATEHOUSE_VERSION:-$(printf %s "$CI_COMMIT_TAG" | tr -c "A-Za-z0-9.+_-" -)}"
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
  extends: .gatehouse
  stage: deploy
  needs: []
  rules:
    - if: $GATEHOUSE_REQUEST
  script:
    - |
      curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
      environment=$(python3 gatehouse checkout "$GATEHOUSE_REQUEST" --tags)
      # Sign in to your cloud for $environment here.
      exec python3 gatehouse deploy "$environment" --request "$GATEHOUSE_REQUEST" --timeout 15m --no-downgrade --fetch --verify dist/orders.tar.gz -- ./deploy.sh "$environment"
