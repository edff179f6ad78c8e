"""Run the generated script of a project whose pipeline registers its model."""

import subprocess

import pytest

from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_identity.pipelines.snippet import build_snippet
from releases.actions.activate_policy import activate_policy
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.integrations.cli.test_client import checkout, git
from tests.models_registry.metrics.scenario import comparison_gate
from tests.support.api_clients import create_api_token

__all__ = ["checkout"]

pytestmark = [pytest.mark.slow, pytest.mark.django_db(transaction=True)]

SCRIPTS = {
    "build.sh": """
git describe --tags > app.txt
mkdir -p gatehouse-model/files; cd gatehouse-model
echo "weights $MODEL" > files/model.bin
echo "azureml://models/churn/$MODEL" > uri.txt
echo "{\\"accuracy\\": $ACCURACY}" > metrics.json
""",
    "deploy.sh": '\necho "$GATEHOUSE_MODEL_URI" > ../$1\n',
}


@pytest.fixture(params=[False, True], ids=["with a file", "only the model"])
def run(request, live_server, checkout, settings):
    settings.PUBLIC_URL = live_server.url
    project = factories.project("orders", environments=[("production", "production")])
    project.pipeline_settings = {
        "build_output": "app.txt",
        "build_store": str(checkout.parent / "store"),
        "model": "churn",
        "is_model_only": request.param,
    }
    gate = comparison_gate() | {"applies_to": {"kinds": ["model"]}}
    policy = factories.policy("quality", NO_APPROVALS_POLICY | {"gates": [gate]})
    production = project.environments.get()
    set_target(production, TargetSpec(executor="pipeline"), by=factories.admin())
    activate_policy(production, policy, by=factories.admin())
    for name, text in SCRIPTS.items():
        (checkout / name).write_text(f"#!/bin/sh{text}")
        (checkout / name).chmod(0o755)
    ci = factories.service_account(project).user
    variables = {
        "PATH": "/usr/local/bin:/usr/bin:/bin",
        "HOME": str(checkout.parent),
        "GATEHOUSE_TOKEN": create_api_token(ci, ["read", "artifacts", "releases", "changes"]),
    }
    script = build_snippet(project, "shell").text

    def run_pipeline(tag, *, model, accuracy):
        if tag not in git(checkout, "tag").split():
            git(checkout, "commit", "-q", "--allow-empty", "-m", tag)
            git(checkout, "tag", tag)
        return subprocess.run(
            ["sh", "-c", script], env={**variables, "MODEL": model, "ACCURACY": accuracy},
            cwd=checkout, capture_output=True, text=True, check=False, timeout=120,
        )  # fmt: skip

    return run_pipeline


def test_only_a_model_that_passes_is_deployed(run, checkout):
    deployed = checkout.parent / "production"
    for tag in ("v1.0.0", "v1.1.0"):
        result = run(tag, model="7", accuracy="0.9")
        assert result.returncode == 0, result.stderr
        assert "was not recorded" not in result.stderr

    assert run("v1.2.0", model="8", accuracy="0.7").returncode == 1
    assert deployed.read_text() == "azureml://models/churn/7\n"

    rerun = run("v1.2.0", model="9", accuracy="0.95")
    assert rerun.returncode == 0, rerun.stderr
    assert deployed.read_text() == "azureml://models/churn/9\n"
