"""The tag that shows a version's status in MLflow."""

import pytest
from django.utils import timezone

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.live_state.rollback import roll_back
from models_registry.actions.request_sync import request_sync
from models_registry.actions.track_status_tags import claim_status_tags
from models_registry.models import Registry, StatusTagSync
from models_registry.sync.status_tags import build_version_link
from releases.actions.reject import reject
from releases.actions.withdraw import withdraw
from releases.model_review.status_tags import find_outdated_models
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.deployments.scenario import run

APPROVAL = {"name": "validation", "roles": ["validator"], "required": 1}
DEPLOYED = "deployed (production)"


def is_outdated():
    return find_outdated_models(Registry.objects.read()).exists()


def test_tag_follows_replacement_and_rollback(team):
    assert not is_outdated()
    team.deploy(1)
    assert team.write_statuses() == [DEPLOYED, None, None]
    team.deploy(2)
    assert team.write_statuses() == ["replaced (production)", DEPLOYED, None]
    turn(roll_back(team.scenario.production, reason="Worse.", by=factories.person("priya")))
    assert team.write_statuses() == [DEPLOYED, "rolled back (production)", None]
    assert team.tags(1)["gatehouse.production.decision"] == "approved"
    assert team.tags(1)["gatehouse.url"].endswith(
        f"/model-versions/{team.model_project.version(team.name).pk}/"
    )


def test_tag_follows_requests_in_every_environment(team):
    scenario, priya = team.scenario, factories.person("priya")
    viktor = factories.member("viktor", scenario.project, "validator")
    scenario.set_executor("manual")
    submit_manual_result(run(scenario.request(team.version(1))).pk, result="succeeded", by=priya)
    scenario.policy("reviewed", scenario.production, approvals=[APPROVAL])
    scenario.policy(
        "closed", scenario.staging, gates=[{"name": "card", "expression": "card.complete"}]
    )
    waiting = scenario.submit(team.version(1), environment=scenario.production)
    blocked = scenario.submit(team.version(2))
    assert team.write_statuses() == [
        "awaiting approval (production); deployed (staging)",
        "blocked (staging)",
        None,
    ]
    reject(waiting.number, statement_digest=waiting.statement.digest, comment="No.", by=viktor)
    withdraw(blocked.number, by=priya)
    withdraw(scenario.submit(team.version(1)).number, by=priya)
    assert team.write_statuses() == [
        "rejected (production); deployed (staging)",
        "withdrawn (staging)",
        None,
    ]


def test_tags_cause_no_finding_event_or_loop(team, fake_mlflow):
    team.request(1)
    team.write_statuses()
    events = team.model_project.events()
    fake_mlflow.calls.clear()
    assert team.poll() == []
    team.write_statuses()
    team.model_project.sync()
    assert not is_outdated()
    assert team.model_project.events() == events
    assert "set-tag" not in str(fake_mlflow.calls)


@pytest.mark.parametrize("status", [403, 503])
def test_failed_write_is_retried_and_blocks_nothing(team, fake_mlflow, client, status):
    team.deploy(1)
    fake_mlflow.faults.append(lambda call, _: (status, b"{}") if "set-tag" in call else None)
    assert team.write_statuses()[0] is None
    assert (is_outdated(), team.poll(), team.model_project.state.result) == (False, [], "succeeded")
    client.force_login(team.scenario.oskar)
    assert (
        "status tags in MLflow"
        in client.get(f"/model-registries/{team.model_project.registry.pk}/").text
    )
    fake_mlflow.faults.clear()
    request_sync(team.model_project.registry, by=team.scenario.oskar)
    assert team.write_statuses()[0] == DEPLOYED


def reject_tags(fake_mlflow, prefix="gatehouse"):
    fake_mlflow.faults.append(
        lambda _, params: (403, b"{}") if params.get("key", "").startswith(prefix) else None
    )


def test_decision_of_a_rollback_is_written_later(team, fake_mlflow):
    team.deploy(1)
    second = team.deploy(2).change_request
    reject_tags(fake_mlflow)
    rollback = roll_back(team.scenario.production, reason="Worse.", by=factories.person("priya"))
    assert turn(rollback).state == "succeeded"
    assert team.get_decisions() == [f"replaced by {second.label}", "approved", None]
    fake_mlflow.faults.clear()
    team.write_statuses()
    assert team.get_decisions() == ["approved", f"rolled back by {rollback.label}", None]
    assert team.get_decisions("change_request") == [rollback.label, second.label, None]


def test_missed_decision_does_not_overwrite_a_later_one(team, fake_mlflow):
    reject_tags(fake_mlflow)
    first = team.deploy(1).change_request
    fake_mlflow.faults.clear()
    second = team.deploy(2).change_request
    team.write_statuses()
    assert team.get_decisions() == [f"replaced by {second.label}", "approved", None]
    assert team.get_decisions("change_request") == [first.label, second.label, None]


def test_rejected_decision_does_not_delay_the_statuses(team, fake_mlflow):
    reject_tags(fake_mlflow, "gatehouse.production")
    team.deploy(1)
    team.deploy(2)
    assert team.write_statuses() == ["replaced (production)", DEPLOYED, None]
    assert "HTTP 403" in StatusTagSync.objects.get().error


def test_work_of_a_dead_worker_is_resumed(team):
    team.deploy(1)
    claim_status_tags(team.model_project.model(team.name).pk)
    assert team.write_statuses()[0] is None
    StatusTagSync.objects.update(due_at=timezone.now())
    assert team.write_statuses()[0] == DEPLOYED


def test_edited_and_copied_tags_are_corrected(team, anna):
    team.deploy(1)
    team.write_statuses()
    tags = [{"key": key, "value": value} for key, value in team.tags(1).items()]
    anna.call(
        "POST", "model-versions/create", name=team.name, source="models:/credit-risk/1", tags=tags
    )
    anna.tag(team.name, 1, "gatehouse", "blocked")
    anna.tag(team.name, 2, "gatehouse", DEPLOYED)
    anna.tag(team.name, 3, "gatehouse", "another installation's")
    anna.tag(team.name, 3, "gatehouse.url", "https://other.example/model-versions/1/")
    team.model_project.sync()
    assert team.write_statuses() == [DEPLOYED, "not deployed", "another installation's"]
    assert team.tags(4)["gatehouse"] == "not deployed"


def test_new_model_with_the_same_name_is_not_tagged(team, anna):
    team.deploy(1)
    anna.delete_model(team.name)
    anna.model(team.name)
    for _ in range(3):
        anna.version(team.name, source="s3://models/other")
    assert team.write_statuses() == [None, None, None]


def test_open_request_does_not_hide_another_projects_deployment(team):
    team.anna.tag(team.name, 1, "gatehouse", "deployed (eu)")
    team.anna.tag(team.name, 1, "gatehouse.url", build_version_link(0))
    request = team.request(1)
    assert team.write_statuses()[0] == "deployed (eu)"
    turn(request)
    assert team.write_statuses()[0] == DEPLOYED
