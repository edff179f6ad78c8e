"""Deploying by moving an alias, and what can go wrong meanwhile."""

import pytest

from deployments.executors.alias import registry_calls
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from deployments.tasks import recheck_project
from models_registry.models import AliasOrder
from models_registry.workers.registry_sync import apply_pending_alias_updates
from tests import factories
from tests.deployments.executors.gitops.scenario import freeze, turn
from tests.deployments.scenario import get_step_states
from tests.deployments.stop.support import assert_restored_by_executor, stop
from tests.models_registry.inventory.helpers import save
from tests.models_registry.scenario import register_trained_version

SET_ALIAS = "registered-models/alias"


def fail(fake_mlflow, status, only=""):
    fake_mlflow.faults[:] = [
        lambda call, params: (status, b"{}") if not only or call == only else None
    ]


def count_moves(fake_mlflow):
    return [call for call, _ in fake_mlflow.calls].count(SET_ALIAS)


def test_deployment_moves_the_alias_once_and_writes_the_decision(team, fake_mlflow, settings):
    first = team.deploy(1)
    second = team.deploy(2)
    assert get_step_states(first) == [
        (verb, "done") for verb in ("plan", "apply", "verify", "promote")
    ]
    assert apply_pending_alias_updates(team.model_project.registry.pk) == 0
    assert (team.champion, count_moves(fake_mlflow)) == (2, 2)
    assert {order.state for order in AliasOrder.objects.all()} == {"set"}
    request = second.change_request
    tags = team.tags(2)
    assert tags["gatehouse.production.decision"] == "approved"
    assert tags["gatehouse.production.change_request"] == request.label
    assert tags["gatehouse.production.url"].startswith(settings.PUBLIC_URL)
    assert team.tags(1)["gatehouse.production.decision"] == f"replaced by {request.label}"
    assert get_deployed_state(team.scenario.production.pk).all_compared
    assert (team.poll(), team.health) == ([], "in_sync")


def test_rollback_moves_the_alias_to_the_previous_release(team):
    team.deploy(1)
    team.deploy(2)
    request = roll_back(team.scenario.production, reason="Worse.", by=factories.person("priya"))
    assert turn(request).state == "succeeded"
    assert (team.champion, team.poll()) == (1, [])


def test_overwritten_files_never_get_the_alias(team, fake_mlflow):
    team.deploy(2)
    team.deploy(1)
    request = team.request(2)
    run_id = team.model_project.version("credit-risk", 2).run_id
    team.anna.file(f"0/{run_id}/artifacts/model/model.skops", b"other weights")
    turn(request)
    assert request.state in {"failed", "blocked"}
    assert (team.champion, count_moves(fake_mlflow)) == (1, 2)


def test_unreadable_files_are_not_a_pass(team, fake_mlflow):
    request = team.request(1)
    fail(fake_mlflow, 503, only="file")
    turn(request)
    assert request.state != "deployed"
    assert team.champion is None


@pytest.mark.parametrize("status", [429, 503])
def test_deployment_waits_for_the_registry(team, fake_mlflow, status):
    request = team.request(1)
    fail(fake_mlflow, status, only=SET_ALIAS)
    assert turn(request).state == "running"
    fake_mlflow.faults.clear()
    assert (turn(request).state, team.champion) == ("succeeded", 1)


def test_freeze_during_an_outage_prevents_the_move(team, fake_mlflow):
    request = team.request(1)
    fail(fake_mlflow, 503, only=SET_ALIAS)
    turn(request)
    fake_mlflow.faults.clear()
    freeze(team.scenario)
    deployment = turn(request)
    assert (deployment.state, team.champion) == ("failed", None)
    assert "no longer allowed" in deployment.reason


def test_alias_moved_before_the_write_is_left_alone(team, fake_mlflow):
    team.deploy(1)
    request = team.request(2)
    fail(fake_mlflow, 503, only=SET_ALIAS)
    turn(request)
    fake_mlflow.faults.clear()
    team.move(3)
    deployment = turn(request)
    assert (deployment.state, team.champion) == ("failed", 3)
    assert "changed outside Gatehouse during the deployment" in deployment.reason
    assert [finding.kind for finding in team.poll()] == ["changed_by_hand"]


def test_alias_moved_before_the_read_back_fails_the_deployment(team, fake_mlflow):
    def interfere(call, params):
        if call == SET_ALIAS:
            fake_mlflow.models["credit-risk"]["aliases"]["champion"] = 3

    fake_mlflow.after.append(interfere)
    deployment = turn(team.request(2))
    assert (deployment.state, team.champion, count_moves(fake_mlflow)) == ("failed", 3, 1)
    assert "gatehouse.production.decision" not in team.tags(2)


@pytest.mark.parametrize("previous", [None, 1])
def test_rejected_second_alias_moves_the_first_back(team, fake_mlflow, previous):
    if previous:
        team.deploy(previous)
    team.anna.model("credit-risk-b")
    register_trained_version(team.anna, "credit-risk-b")
    team.model_project.sync()
    versions = team.version(2), team.version(1, "credit-risk-b")
    request = team.scenario.request(*versions, environment=team.scenario.production)
    fake_mlflow.faults.append(
        lambda call, params: (
            (403, b"{}") if (call, params.get("name")) == (SET_ALIAS, "credit-risk-b") else None
        )
    )
    before = count_moves(fake_mlflow)
    deployment = turn(request)
    assert (deployment.state, team.champion) == ("failed", previous)
    assert count_moves(fake_mlflow) == before + 3
    assert "HTTP 403" in deployment.reason
    assert get_deployed_state(team.scenario.production.pk).doubts == ()


def test_worker_killed_after_the_move_is_resumed(team, fake_mlflow, monkeypatch):
    move_alias = registry_calls.move_alias

    def move_and_die(*args):
        move_alias(*args)
        raise SystemExit

    request = team.request(1)
    with monkeypatch.context() as patch:
        patch.setattr(registry_calls, "move_alias", move_and_die)
        with pytest.raises(SystemExit):
            turn(request)
    assert team.poll() == []
    assert (turn(request).state, team.champion, count_moves(fake_mlflow)) == ("succeeded", 1, 1)


def test_rejected_tags_do_not_undo_the_deployment(team, fake_mlflow):
    fail(fake_mlflow, 403, only="model-versions/set-tag")
    step = team.deploy(1).steps.last()
    assert (step.state, team.champion) == ("failed", 1)
    assert "tags were not written" in step.sentence


def test_model_from_elsewhere_is_blocked_before_approval(team):
    scenario = team.scenario
    request = scenario.submit(team.version(1), scenario.model(), environment=scenario.production)
    assert request.state == "blocked"
    assert "cannot deploy fraud-model" in str(request.blocking)


def test_image_in_the_release_is_not_shown_as_deployed(team):
    scenario = team.scenario
    turn(scenario.request(team.version(1), scenario.version(), environment=scenario.production))
    state = get_deployed_state(scenario.production.pk)
    assert [run.artifact for run in state.applied] == ["credit-risk"]
    assert [run.artifact for run in state.not_applied] == ["payments-api"]


def test_retired_model_can_be_rolled_back_but_not_promoted(team, client):
    team.deploy(1)
    team.deploy(2)
    save(team.scenario.project, name=team.name, lifecycle="retired")
    promotion = team.scenario.submit(team.version(3), environment=team.scenario.production)
    assert "is retired" in " ".join(promotion.blocking)
    recheck_project(team.scenario.project.pk)
    client.force_login(factories.person("priya"))
    page = client.get(f"/change-requests/{promotion.label}/")
    assert page.status_code == 200
    assert "approved: 2" not in page.text  # the finding about the retirement is not drift
    request = roll_back(team.scenario.production, reason="Broken.", by=factories.person("priya"))
    assert (turn(request).state, team.champion) == ("succeeded", 1)


def test_stop_moves_the_alias_back(team, fake_mlflow):
    team.deploy(1)
    request = team.request(2)
    fail(fake_mlflow, 503, only=SET_ALIAS)
    turn(request)
    fake_mlflow.faults.clear()
    team.move(2)  # the write arrived, but its response was lost
    stop(request)
    turn(request)
    assert_restored_by_executor(request)
    assert team.champion == 1
