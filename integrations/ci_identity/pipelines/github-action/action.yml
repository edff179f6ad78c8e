name: Gatehouse
description: Register an artifact, create a release or request a deployment in Gatehouse.
inputs:
  url: {description: The Gatehouse URL., required: true}
  project: {description: The project slug., required: true}
  artifact: {description: "An image with its digest, buildx metadata or a file to register."}
  reports: {description: "Patterns of the artifact's reports, one per line."}
  release: {description: Whether to create the release., default: "false"}
  expect: {description: "Artifacts that the release must include, separated by commas."}
  reuse: {description: "Artifacts to reuse if they were not built, separated by commas."}
  environment: {description: The environment to request a deployment to.}
  deploy: {description: "Your deployment script, for an environment with a pipeline target."}
  wait-only: {description: "Whether to stop once the request is approved and queued, so that a later step can sign in and deploy.", default: "false"}
  timeout: {description: The longest wait for approvals., default: 2h}
outputs:
  change-request:
    description: The change request, such as CR-42.
    value: ${{ steps.gatehouse.outputs.change-request }}
  url:
    description: The URL of the change request.
    value: ${{ steps.gatehouse.outputs.url }}
runs:
  using: composite
  steps:
    - id: gatehouse
      shell: bash
      env:                       # as variables, so that the shell does not execute their values
        GATEHOUSE_URL: ${{ inputs.url }}
        GATEHOUSE_PROJECT: ${{ inputs.project }}
        INPUT_ARTIFACT: ${{ inputs.artifact }}
        INPUT_REPORTS: ${{ inputs.reports }}
        INPUT_RELEASE: ${{ inputs.release }}
        INPUT_EXPECT: ${{ inputs.expect }}
        INPUT_REUSE: ${{ inputs.reuse }}
        INPUT_ENVIRONMENT: ${{ inputs.environment }}
        INPUT_DEPLOY: ${{ inputs.deploy }}
        INPUT_WAIT_ONLY: ${{ inputs.wait-only }}
        INPUT_TIMEOUT: ${{ inputs.timeout }}
      run: |
        trap 'exit 130' INT      # a cancellation signals only this shell; exec passes it on
        fail() { echo "::error::$1"; exit 2; }
        [[ $INPUT_ARTIFACT || $INPUT_RELEASE == true || $INPUT_ENVIRONMENT ]] || fail "Set artifact, release or environment."
        [[ $INPUT_ARTIFACT || ! $INPUT_REPORTS ]] || fail "reports requires artifact."
        [[ $INPUT_RELEASE == true || ! $INPUT_EXPECT$INPUT_REUSE ]] || fail "expect and reuse require release: true."
        [[ $INPUT_ENVIRONMENT || ! $INPUT_DEPLOY ]] || fail "deploy requires environment."
        [[ $INPUT_WAIT_ONLY != true || ( $INPUT_ENVIRONMENT && ! $INPUT_DEPLOY ) ]] || fail "wait-only requires environment, without deploy."
        cli="$RUNNER_TEMP/gatehouse"
        curl -fsSL --retry 3 "${GATEHOUSE_URL%/}/cli/gatehouse" -o "$cli"
        if [[ $INPUT_ARTIFACT ]]; then
          reports=()
          while read -r pattern; do [[ ! $pattern ]] || reports+=(--report "$pattern"); done <<< "$INPUT_REPORTS"
          python3 "$cli" register "$INPUT_ARTIFACT" "${reports[@]}"
        fi
        if [[ $INPUT_RELEASE == true ]]; then
          python3 "$cli" release ${INPUT_EXPECT:+--expect "$INPUT_EXPECT"} ${INPUT_REUSE:+--reuse "$INPUT_REUSE"}
        fi
        if [[ $INPUT_DEPLOY ]]; then
          python3 "$cli" request "$INPUT_ENVIRONMENT"
          exec python3 "$cli" deploy "$INPUT_ENVIRONMENT" --timeout "$INPUT_TIMEOUT" -- bash -eo pipefail -c "$INPUT_DEPLOY"
        elif [[ $INPUT_WAIT_ONLY == true ]]; then
          exec python3 "$cli" request "$INPUT_ENVIRONMENT" --wait --for queued --timeout "$INPUT_TIMEOUT"
        elif [[ $INPUT_ENVIRONMENT ]]; then
          exec python3 "$cli" request "$INPUT_ENVIRONMENT" --wait --timeout "$INPUT_TIMEOUT"
        fi
