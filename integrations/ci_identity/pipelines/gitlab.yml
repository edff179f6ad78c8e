# .gitlab-ci.yml
.gatehouse:
  image: python:3.14
  rules:
    - if: $CI_COMMIT_TAG
  timeout: 3h                    # also sets the lifetime of the identity token
  id_tokens:
    GATEHOUSE_ID_TOKEN:          # authenticate with OIDC instead of a stored secret
      aud: https://gatehouse.example.com
  variables:
    GATEHOUSE_URL: https://gatehouse.example.com
    GATEHOUSE_PROJECT: payments
    GIT_DEPTH: "0"               # full history, so that authors cannot approve their own changes
  before_script:
    - curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse

build:
  extends: .gatehouse
  stage: build
  script:
    - make images                # your build and tests: docker buildx build --push --metadata-file api.json
    - python3 gatehouse register api.json --report 'reports/api/*.xml'
    - python3 gatehouse register worker.json --report 'reports/worker/*.xml'
    - python3 gatehouse release

deploy:                          # a separate job, so that retrying it does not rebuild
  extends: .gatehouse
  stage: deploy
  script:
    - exec python3 gatehouse request production --wait --timeout 2h
