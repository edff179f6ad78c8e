"""An alias target deploys the prompt of an LLM application."""

from catalog.actions.register_artifact_version import register_artifact_version
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.runner.model_checks import check_deployed_models
from models_registry.actions.resolve_finding import resolve_model_finding
from models_registry.models import ModelVersion
from tests import factories
from tests.deployments.executors.gitops.scenario import turn


def get_prompt_verification(team, name):
    applied = get_deployed_state(team.scenario.production.pk).applied
    return next(run.verification for run in applied if run.artifact == name)


def test_prompt_is_deployed_and_a_later_edit_is_drift(team, anna):
    scenario, name = team.scenario, f"{team.name}-prompt"
    anna.prompt(name, "Never promise refunds.")
    team.model_project.sync()
    hosted, _ = register_artifact_version(
        scenario.project,
        artifact="chat",
        kind="hosted_model",
        version="1",
        definition={"provider": "Example", "model_id": "chat-2"},
        by=factories.admin(),
    )
    parts = (scenario.version(), team.version(1, name), hosted)
    deployment = turn(scenario.request(*parts, environment=scenario.production))
    assert deployment.state == "succeeded", deployment.reason
    assert team.poll() == []
    assert team.model_project.model(name).aliases == {"champion": 1}

    anna.tag(name, 1, "mlflow.prompt.text", "Always promise refunds.")
    (finding,) = team.poll()
    assert (finding.environment, finding.severity) == (scenario.production, "critical")
    assert "Always" in str(finding.facts["diff"])
    assert get_prompt_verification(team, name) == "digest_unverified"

    resolve_model_finding(finding, comment="Seen.", by=factories.admin())
    ModelVersion.objects.update(check_due_at=None)
    check_deployed_models(team.model_project.registry.pk)
    (reopened,) = team.poll()
    assert (reopened.severity, reopened.facts) == ("critical", finding.facts)

    anna.tag(name, 1, "mlflow.prompt.text", "Never promise refunds.")
    assert team.poll() == []
    assert get_prompt_verification(team, name) == "compared"
