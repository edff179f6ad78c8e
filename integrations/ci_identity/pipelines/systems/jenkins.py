"""Jenkins. Source: jenkins.io, "Pipeline Syntax".

A triggered run does not mark its commit as built: only branch indexing and events do
(``scheduleBuild`` in ``MultiBranchProject.java`` of jenkinsci/branch-api-plugin).
"""

from collections.abc import Iterator
from textwrap import indent
from typing import Final

from integrations.ci_identity.pipelines.jobs import Job, build_jobs
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems.base import (
    INPUTS,
    CiSystem,
    list_variables,
    uses_deploy_token,
)
from integrations.ci_identity.verification import get_audience


def _write(plan: PipelinePlan, *, uses_oidc: bool) -> Iterator[str]:
    variable = "GATEHOUSE_ID_TOKEN" if uses_oidc else "GATEHOUSE_TOKEN"
    yield "// For a multibranch project that discovers and fetches tags, without shallow clones."
    yield "// Tags build only with the plugin basic-branch-build-strategies. In the project, add its"
    yield '// strategies "Tags" and "Regular branches".'
    if uses_oidc:
        yield '// Requires an "OpenID Connect id token" credential with the ID gatehouse, the audience'
        yield f"// {get_audience()}, and the build-scoped claim templates"
        yield "// tag_name = $TAG_NAME and change_id = $CHANGE_ID."
    yield "pipeline {\n  agent any\n  parameters {"
    for name, text in INPUTS.items():
        yield f"    string(name: 'GATEHOUSE_{name.upper()}', defaultValue: '', description: '{text}')"
    yield "  }\n  environment {"
    yield list_variables(plan, 4, "{} = '{}'")
    yield "  }\n  stages {"
    for job in build_jobs(plan, timeout="50m", tag="$TAG_NAME"):
        only_deploys = uses_deploy_token(plan, job, uses_oidc=uses_oidc)
        credential = "gatehouse-deploy" if only_deploys else "gatehouse"
        yield f"    stage('{job.name.capitalize()}') {{"
        yield f"      when {{ {_build_condition(plan, job)} }}\n      steps {{"
        yield f"        withCredentials([string(credentialsId: '{credential}', variable: '{variable}')]) {{"
        yield f"          sh '''\n{indent(job.script, ' ' * 12)}\n          '''"
        yield "        }\n      }\n    }"
    yield "  }\n}"


def _build_condition(plan: PipelinePlan, job: Job) -> str:
    if job.is_manual:
        return "expression { params.GATEHOUSE_REQUEST as boolean }"
    ref = f"branch '{plan.branch}'" if plan.branch else "buildingTag()"
    return (
        f"{ref}; not {{ triggeredBy 'TimerTrigger' }}; expression {{ !params.GATEHOUSE_REQUEST }}"
    )


SYSTEM: Final = CiSystem(
    title="Jenkins",
    write=_write,
    file_name="Jenkinsfile",
    token_location="a “Secret text” credential with the ID gatehouse",
    deploy_token_location="a “Secret text” credential with the ID gatehouse-deploy",
    manual_run="select Build with Parameters in the default branch, and enter its number and environment",
    existing_jobs="Give it a multibranch project of its own. In a shared one, every deployment would "
    "run your other stages, and a later build could abort it.",
    environment_hint="Add your cloud credentials to each deployment's `withCredentials`. In "
    "`Run-request`, choose them by `params.GATEHOUSE_ENVIRONMENT`.",
    no_build_hint="Jenkins does not build tags by default. Install the plugin "
    "basic-branch-build-strategies, and add the strategies “Tags” and “Regular branches” to the project.",
    updates=(
        (
            "Move the Gatehouse stages to a file and a multibranch project of their own, so that a "
            "deployment runs no other stage. Then update the OIDC trust and the trigger's URL."
        ),
        (
            "Copy the pipeline again. It builds no release on a schedule, and refuses a request for "
            "another environment."
        ),
    ),
)
