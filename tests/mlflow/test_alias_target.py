"""A team without a cluster deploys, restores and rolls back by alias."""

from uuid import uuid4

import pytest

from deployments.executors.alias.registry_calls import move_alias
from deployments.findings.remediation import revert_drift
from deployments.live_state.rollback import roll_back
from models_registry.models import ModelVersion
from releases.model_review.status_tags import write_status_tags
from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.executors.gitops.scenario import turn


@pytest.fixture
def team(cached_scenario, tracking_url, anna, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    settings.CARRY_OUT_LEASE_SECONDS = 120
    return AliasScenario.make(cached_scenario, tracking_url, anna, f"alias-{uuid4().hex[:8]}")


def test_deploy_restore_and_roll_back(team):
    by = {"reason": "Checked.", "by": factories.person("priya")}
    team.deploy(1)
    team.deploy(2)
    assert (team.champion, team.tags(2)["gatehouse.production.decision"]) == (2, "approved")
    team.move(3)
    [finding] = team.poll()
    turn(revert_drift(finding, **by))
    assert (team.champion, team.poll()) == (2, [])
    turn(roll_back(team.scenario.production, **by))
    assert (team.champion, team.poll(), team.health) == (1, [], "in_sync")
    assert team.tags(2)["gatehouse.production.decision"].startswith("rolled back by CR-")
    assert team.write_statuses() == ["deployed (production)", "rolled back (production)", None]
    move_alias(team.model_project.model(team.name), "champion", None)
    assert team.champion is None


def test_prompt_is_deployed_only_with_its_approved_content(team, anna):
    team.name = name = f"{team.name}-prompt"
    anna.prompt(name, "Never promise refunds.")
    anna.prompt(name, "Rarely promise refunds.", is_new=False)
    team.model_project.sync()
    team.deploy(1)
    assert (team.champion, team.poll(), team.health) == (1, [], "in_sync")
    write_status_tags(team.model_project.registry.pk)
    assert (team.tags(1)["gatehouse"], team.poll()) == ("deployed (production)", [])
    request = team.request(2)
    anna.tag(name, 2, "_mlflow_prompt_model_config", '{"temperature": 2}')
    turn(request)
    assert request.state in {"blocked", "failed"}
    assert team.champion == 1


def test_version_without_a_model_at_its_run_path_gets_no_alias(team, anna):
    run = anna.run()
    anna.file(f"0/{run}/artifacts/saved/MLmodel", b"flavors: {}")
    empty, saved = (
        anna.version(team.name, source=f"runs:/{run}/{path}", run_id=run)
        for path in ("model", "saved")
    )
    team.model_project.sync()
    team.deploy(saved)
    request = team.scenario.submit(team.version(empty), environment=team.scenario.production)
    assert (request.state, "MLflow cannot load" in request.blocking[0]) == ("blocked", True)
    ModelVersion.objects.update(digest_sentence="")  # as imported by 0.4.0
    assert "MLflow cannot load" in turn(team.request(empty)).reason
    assert team.champion == saved
