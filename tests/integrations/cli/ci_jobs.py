"""How each CI system runs a job of the sample pipelines: its steps, variables and token claims.

The sources of the claims are cited in integrations/ci_identity/issuers/.
"""

import json
import re
from pathlib import Path
from urllib.parse import quote

import yaml

from integrations.ci_identity import pipelines
from tests.support.oidc_issuer import AUDIENCE

PIPELINES = Path(pipelines.__file__).parent
ORGANIZATION = "0a1b2c3d-0000-4000-8000-000000000001"
PROJECT = "0a1b2c3d-0000-4000-8000-000000000002"
MULTIBRANCH = "https://jenkins.example.com/job/payments/job/api/"
TRUSTS = {
    "github": {"repository_id": "777", "repository_owner_id": "4242", "ref": "refs/tags/*"},
    "gitlab": {"project_id": "777", "namespace_id": "4242", "ref_path": "refs/tags/*"},
    "circleci": {
        "oidc.circleci.com/org-id": ORGANIZATION,
        "oidc.circleci.com/project-id": PROJECT,
        "oidc.circleci.com/vcs-origin": "github.com/acme/payments",
        "oidc.circleci.com/vcs-ref": "refs/tags/*",
    },
    "jenkins": {"sub": MULTIBRANCH, "ref": "refs/tags/*"},
    "azure": {
        "sub": "p://acme/Payments/release",
        "prj_id": PROJECT,
        "def_id": "7",
        "rpo_ref": "refs/tags/*",
    },
    "buildkite": {"organization_id": ORGANIZATION, "pipeline_id": PROJECT},
}
BASH = ["bash", "-eo", "pipefail"]


def start_job(kind, tag, directory, issuer, fake_api):
    """Prepare the job's identity token, and return the variables that the CI system sets."""
    claims = {name: value.replace("*", tag) for name, value in TRUSTS[kind].items()}
    job, ref = directory.name, f"refs/tags/{tag}"
    if kind == "github":
        issuer.job = {**claims, "event_name": "push", "ref_type": "tag"}
        return {
            "GITHUB_ACTIONS": "true", "GITHUB_REF": ref, "GITHUB_RUN_ID": tag,
            "ACTIONS_ID_TOKEN_REQUEST_URL": f"{issuer.url}/mint?v=1",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": job,
        }  # fmt: skip
    if kind == "gitlab":
        token = issuer.token(**claims, pipeline_source="push", ref=tag, ref_type="tag")
        return {
            "GITLAB_CI": "true", "CI_COMMIT_TAG": tag, "CI_PIPELINE_ID": tag,
            "GATEHOUSE_ID_TOKEN": token,
        }  # fmt: skip
    if kind == "jenkins":
        name = quote(quote(tag, safe=""))  # encoded once as a job name, and again in the URL
        token = issuer.token(
            sub=f"{MULTIBRANCH}job/{name}/", tag_name=tag, change_id="$CHANGE_ID", build_number=job,
            jti=None,
        )  # fmt: skip
        return {
            "JENKINS_URL": "https://jenkins.example.com/", "TAG_NAME": tag, "BUILD_TAG": job,
            "GATEHOUSE_ID_TOKEN": token,
        }  # fmt: skip
    if kind == "azure":
        token = issuer.token(**claims, aud="api://AzureADTokenExchange")
        # Without serviceConnectionId, which is refused unless a task names the connection.
        fake_api.answers["POST /oidctoken?api-version=7.1"] = (200, {"oidcToken": token})
        return {
            "TF_BUILD": "True", "BUILD_SOURCEBRANCH": ref, "BUILD_BUILDID": tag,
            "SYSTEM_OIDCREQUESTURI": f"{fake_api.url}/oidctoken",
        }  # fmt: skip
    agent = directory / {"circleci": "circleci", "buildkite": "buildkite-agent"}[kind]
    job_claim = {"circleci": "oidc.circleci.com/job-id", "buildkite": "job_id"}[kind]
    agent.write_text(f"#!/bin/sh\necho {issuer.token(**claims, **{job_claim: job}, jti=None)}\n")
    agent.chmod(0o755)
    if kind == "circleci":
        return {
            "CIRCLECI": "true", "CIRCLE_TAG": tag, "CIRCLE_WORKFLOW_ID": job,
            "CIRCLE_WORKFLOW_JOB_ID": job,
        }  # fmt: skip
    return {
        "BUILDKITE": "true", "BUILDKITE_TAG": tag, "BUILDKITE_BUILD_ID": tag,
        "BUILDKITE_JOB_ID": job,
    }  # fmt: skip


def get_job_steps(kind, text, name):
    """Return the job's steps as (shell, script, variables)."""
    if kind == "jenkins":
        stage = text.split(f"stage('{name.capitalize()}')")[1].split("stage('")[0]
        blocks = re.findall(r"\bsh '''(.*?)'''|\bsh '([^']*)'", stage, re.DOTALL)
        return [(["sh", "-xe"], long or short, {}) for long, short in blocks]
    *_, document = yaml.safe_load_all(text)
    wait = name.replace("deploy-", "wait-")
    has_wait_job = wait != name and wait in text.replace("_", "-")
    prefixed = re.search(rf"(gatehouse-[\w-]+-){name}:", text)
    prefix = prefixed[1] if prefixed else ""
    return [
        step
        for job in ([wait, name] if has_wait_job else [name])
        for step in _READERS[kind](document, prefix + job)
    ]


def _read_github(document, name):
    steps = document["jobs"][name]["steps"]
    return [(["bash", "-e"], step["run"], {}) for step in steps if "run" in step]


def _read_gitlab(document, name):
    template = document[document[name]["extends"]]
    job = {**template, **document[name]}
    job["variables"] = template["variables"] | document[name].get("variables", {})
    assert job["id_tokens"]["GATEHOUSE_ID_TOKEN"]["aud"] == AUDIENCE
    variables = {
        name: value["value"] if isinstance(value, dict) else re.sub(r"\$\w+", "", value)
        for name, value in job["variables"].items()
    }
    return [(BASH, "\n".join([*job.get("before_script", ()), *job["script"]]), variables)]


def _read_circleci(document, name):
    # circleci.com/docs/workflows, "Executing workflows for a git tag"
    release, *_ = document["workflows"].values()
    jobs = {key: job for item in release["jobs"] for key, job in item.items()}
    assert name in document["workflows"] or "tags" in jobs[name]["filters"]
    steps = [step["run"] for step in document["jobs"][name]["steps"] if isinstance(step, dict)]
    return [(BASH, step if isinstance(step, str) else step["command"], {}) for step in steps]


def _read_azure(document, name):
    conditions = document.get("stages", [{"always": [document]}])
    stages = [stage for condition in conditions for group in condition.values() for stage in group]
    jobs = {job.get("job") or job["deployment"]: job for stage in stages for job in stage["jobs"]}
    job = jobs[name.replace("-", "_")]
    steps = job["steps"] if "job" in job else job["strategy"]["runOnce"]["deploy"]["steps"]
    return [(["bash"], step["bash"], step.get("env", {})) for step in steps if "bash" in step]


def _read_buildkite(document, name):
    [commands] = [step["commands"] for step in document["steps"] if step["key"] == name]
    return [(["bash", "-e"], "\n".join(commands).replace("$$", "$"), {})]


_READERS = {
    "github": _read_github,
    "gitlab": _read_gitlab,
    "circleci": _read_circleci,
    "azure": _read_azure,
    "buildkite": _read_buildkite,
}


def render_component(**inputs):
    """Return the GitLab component's jobs with the inputs filled in (docs.gitlab.com, "CI/CD inputs")."""
    header, jobs = yaml.safe_load_all((PIPELINES / "gitlab-component/gatehouse.yml").read_text())
    given = {"url": AUDIENCE, "project": "payments", "environment": "production", **inputs}
    declared = header["spec"]["inputs"]
    assert given.keys() <= declared.keys()
    values = {
        name: given[name] if name in given else declared[name]["default"] for name in declared
    }
    reference = r"\$\[\[ inputs\.(\w+) ]]"
    text = re.sub(f'"{reference}"', lambda match: json.dumps(values[match[1]]), json.dumps(jobs))
    jobs = json.loads(re.sub(reference, lambda match: values[match[1]], text))
    # An array within needs is concatenated (docs.gitlab.com, "Use inputs with needs").
    job = jobs[f"{values['name']}-deploy"]
    job["needs"] = [job["needs"][0], *job["needs"][1]]
    return json.dumps(jobs)


def use_action(**inputs):
    """Return the action's step as the runner runs it (docs.github.com, "Workflow syntax", shell)."""
    action = yaml.safe_load((PIPELINES / "github-action/action.yml").read_text())
    assert inputs.keys() <= action["inputs"].keys()
    values = {name: spec.get("default", "") for name, spec in action["inputs"].items()}
    values |= {"project": "payments", **inputs}
    [step] = action["runs"]["steps"]
    assert "${{" not in step["run"]
    variables = {
        name: re.sub(r"\$\{\{ inputs\.([\w-]+) }}", lambda match: values[match[1]], value)
        for name, value in step["env"].items()
    }
    return ["bash", "--noprofile", "--norc", "-eo", "pipefail"], step["run"], variables
