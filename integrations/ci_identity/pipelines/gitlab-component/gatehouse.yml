spec:
  inputs:
    url: {description: "The Gatehouse URL, without a trailing slash."}
    project: {description: The project slug.}
    environment: {description: The environment to request a deployment to.}
    artifacts:
      description: One artifact per line, followed by the patterns of its reports.
      default: ""
    expect: {description: "Artifacts that the release must include, separated by commas.", default: ""}
    reuse: {description: "Artifacts to reuse if they were not built, separated by commas.", default: ""}
    deploy: {description: "Your deployment script, for an environment with a pipeline target.", default: ""}
    timeout: {description: "The longest wait for approvals. The job is stopped after 3h.", default: 2h}
    name: {description: The prefix of the job names., default: gatehouse}
    stage: {default: deploy}
    image: {description: "An image with Python, curl and Git.", default: "python:3.14"}
    needs:
      description: Further jobs whose artifacts the deployment script uses.
      type: array
      default: []
    rules:
      type: array
      default: [{if: $CI_COMMIT_TAG}]
---
".$[[ inputs.name ]]":
  stage: $[[ inputs.stage ]]
  image: $[[ inputs.image ]]
  rules: $[[ inputs.rules ]]
  timeout: 3h                    # also sets the lifetime of the identity token
  id_tokens:
    GATEHOUSE_ID_TOKEN:
      aud: $[[ inputs.url ]]
  variables:
    GATEHOUSE_URL: $[[ inputs.url ]]
    GATEHOUSE_PROJECT: $[[ inputs.project ]]
    GIT_DEPTH: "0"               # full history, so that authors cannot approve their own changes
    INPUT_ARTIFACTS: $[[ inputs.artifacts ]]
    INPUT_EXPECT: $[[ inputs.expect ]]
    INPUT_REUSE: $[[ inputs.reuse ]]
    INPUT_ENVIRONMENT: $[[ inputs.environment ]]
    INPUT_TIMEOUT: $[[ inputs.timeout ]]
    INPUT_DEPLOY:
      value: $[[ inputs.deploy ]]
      expand: false              # its variables are set only once the deployment is cleared
  before_script:
    - cli=$(mktemp)
    - curl -fsSL --retry 3 "$GATEHOUSE_URL/cli/gatehouse" -o "$cli"

"$[[ inputs.name ]]-release":
  extends: ".$[[ inputs.name ]]"
  script:
    - |
      printf '%s\n' "$INPUT_ARTIFACTS" | while read -r artifact patterns; do
        [ -n "$artifact" ] || continue
        set -f --
        for pattern in $patterns; do set -- "$@" --report "$pattern"; done
        python3 "$cli" register "$artifact" "$@" < /dev/null || exit
      done
    - python3 "$cli" release ${INPUT_EXPECT:+--expect "$INPUT_EXPECT"} ${INPUT_REUSE:+--reuse "$INPUT_REUSE"}

"$[[ inputs.name ]]-deploy":
  extends: ".$[[ inputs.name ]]"
  needs:
    - "$[[ inputs.name ]]-release"
    - $[[ inputs.needs ]]
  script:
    - |
      trap 'exit 130' INT        # a cancellation may signal only this shell; exec passes it on
      if [ -n "$INPUT_DEPLOY" ]; then
        python3 "$cli" request "$INPUT_ENVIRONMENT" || exit
        exec python3 "$cli" deploy "$INPUT_ENVIRONMENT" --timeout "$INPUT_TIMEOUT" -- sh -ec "$INPUT_DEPLOY"
      else
        exec python3 "$cli" request "$INPUT_ENVIRONMENT" --wait --timeout "$INPUT_TIMEOUT"
      fi
