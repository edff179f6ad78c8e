"""Evaluations that are logged after the import."""

import pytest

from audit.models import Event
from deployments.runner.deploy import run_deployment
from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.models import ModelVersion
from releases.actions.create_release import create_release
from releases.models import ChangeRequest
from tests import factories
from tests.models_registry.metrics.scenario import comparison_gate, expression_gate, get_risks
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.integration
both_gates = pytest.mark.parametrize("build", [comparison_gate, expression_gate])


def fail(call, params):
    return 503, b"{}"


@both_gates
def test_request_waits_for_the_latest_metrics_even_if_the_message_is_lost(
    make_team, settings, build
):
    settings.MODELS_SYNC_SECONDS = 60
    team = make_team(build())
    version = team.train()
    team.evaluate(version, 0.9)
    request = team.request(version.artifact_version)
    assert request.state == "checking"
    ModelVersion.objects.update(metrics_due_at=None)
    assert team.poll(request).state == "awaiting_approval"
    team.ship(request)
    event = Event.objects.get(type="models_registry.metrics_updated")
    assert event.facts["data"]["what"] == "accuracy on holdout added (0.9)"


@both_gates
def test_only_a_value_that_the_gate_reads_invalidates_approvals(make_team, build):
    team = make_team(build())
    version = team.train(0.9)
    request = team.submit(version)
    team.approve(request, team.ben)
    team.evaluate(version, 0.3, key="loss")
    team.evaluate(version, 0.9)
    assert team.poll(request).state == "queued"
    team.evaluate(version, 0.85)
    assert team.poll(request).state == "awaiting_approval"
    assert request.approvals.get().void_reason == "the gate quality for credit 1 changed"
    assert "replaced_metric" not in get_risks(request)


@both_gates
@pytest.mark.reasons("replaced_metric")
def test_approver_sees_a_failing_value_that_was_replaced_between_two_reads(make_team, build):
    team = make_team(build())
    version = team.train()
    team.evaluate(version, 0.55)
    team.evaluate(version, 0.9)
    request = team.submit(version)
    assert request.state == "awaiting_approval"
    assert "accuracy on holdout (11111111) is 0.9, replacing 0.55" in team.read(request, team.ben)
    assert [row["code"] for row in request.reasons if row.get("findings")] == ["replaced_metric"]


def test_failure_just_before_the_deployment_blocks_it_and_cannot_be_deleted(make_team, fake_mlflow):
    team = make_team(comparison_gate())
    version = team.train(0.9)
    request = team.submit(version)
    team.evaluate(version, 0.5)
    team.approve(request, team.ben)
    run_deployment(request.number, worker="celery@one")
    request.refresh_from_db()
    assert request.state == "blocked"
    fake_mlflow.logged_models[version.mlflow_model_id]["data"]["metrics"].pop()
    assert team.poll(request).state == "blocked"
    fake_mlflow.logged_models.clear()
    assert "is 0.5" in team.poll(request).blocking[0]
    assert "no longer readable" in get_risks(request)["unknown_metrics"]


@pytest.mark.reasons("gate_source_unavailable", "unknown_metrics")
def test_outage_gives_unknown_and_keeps_values_approvals_and_rollbacks(make_team, fake_mlflow):
    team = make_team(comparison_gate())
    first = team.ship(team.submit(team.train(0.9)))
    team.ship(team.submit(team.train(0.91)))
    approved, version = team.submit(team.train(0.92)), team.train(0.93)
    team.approve(approved, team.ben)
    fake_mlflow.faults.append(fail)
    request = team.submit(version)
    assert (request.state, request.gate_results.get(name="quality").outcome) == (
        "blocked",
        "inconclusive",
    )
    assert "latest metrics of credit 4 are unknown" in request.blocking[0]
    verdict = create_api_client(team.ben).get(f"/api/v1/change-requests/{request.number}/verdict/")
    assert verdict.json()["decision"] == "pending"  # a pipeline keeps waiting
    assert team.poll(approved).state == "queued"
    assert "unknown_metrics" in get_risks(approved)
    assert team.poll(team.roll_back(first, by=team.cai)).state == "awaiting_approval"
    page = team.browser(team.ben).get(f"/model-versions/{version.pk}/").text
    assert "Latest metrics unknown" in page
    assert "0.93" in page
    fake_mlflow.faults.clear()
    assert team.poll(request).state == "awaiting_approval"
    assert "unknown_metrics" not in get_risks(request)


@pytest.mark.parametrize(("prefix", "status"), [("", 302), ("/api/v1", 202)], ids=["page", "API"])
def test_refresh_needs_permission_to_add_evidence(make_team, prefix, status):
    team = make_team(comparison_gate())
    version = team.train(0.5)
    team.evaluate(version, 0.9)
    url = f"{prefix}/model-versions/{version.pk}/refresh/"
    assert team.browser(factories.person("outsider")).post(url).status_code == 404
    assert (
        team.browser(factories.member("vic", team.project, "viewer")).post(url).status_code == 403
    )
    browser = team.browser(team.cai)
    assert browser.post(url).status_code == status
    refresh_due_metrics(team.mlflow.registry.pk)
    assert (
        "accuracy on holdout from 0.5 to 0.9" in browser.get(f"/model-versions/{version.pk}/").text
    )
    body = browser.get(f"/api/v1/model-versions/{version.pk}/").json()
    assert (body["metrics"][0]["value"], body["earlier_metrics"][0]["metrics"][0]["value"]) == (
        0.9,
        0.5,
    )


def test_api_submission_responds_with_the_result_on_the_latest_metrics(make_team, monkeypatch):
    team = make_team(comparison_gate())
    version = team.train(0.9)
    team.evaluate(version, 0.5)
    create_release(
        team.project, version="1", artifact_versions=[version.artifact_version_id], by=team.ci
    )
    # The worker runs while the web process sleeps.
    monkeypatch.setattr("time.sleep", lambda _: team.poll(ChangeRequest.objects.get()))
    body = {"release": "1", "environment": "production"}
    response = team.browser(team.ann).post(
        "/api/v1/projects/orders/change-requests/", body, "application/json"
    )
    assert (response.status_code, response.json()["state"]) == (201, "blocked")
