"""A dry run against the target must pass before approvals are requested."""

from datetime import timedelta

import pytest
from django.core.cache import cache
from django.utils import timezone

from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.claim_dry_run import claim_dry_run
from deployments.actions.record_dry_run import record_dry_run
from deployments.lifecycle.queue import find_due_dry_runs
from deployments.runner.dry_run import dry_run
from deployments.tasks import sweep
from releases.actions.approve import approve
from releases.actions.submit import submit
from releases.api import verdict
from releases.changes.queue import DRY_RUN_TASK
from releases.context.dry_run import DryRunResult
from releases.models import ChangeRequest
from releases.tasks import reevaluate
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client
from tests.support.broker import capture_tasks, get_keys

ONE_APPROVAL = {
    "approvals": [{"name": "devs", "title": "Devs", "roles": ["developer"], "required": 1}]
}


@pytest.fixture
def governed(scenario, api):
    """Staging on the sandbox cluster, with one developer approval required."""
    scenario.policy("one-signs", **ONE_APPROVAL)
    scenario.on_cluster(api.url)
    scenario.bind()
    return scenario


def submitted(scenario, *versions, **options) -> ChangeRequest:
    """Submit a change request without performing its dry run."""
    release = scenario.create_release(*(versions or (scenario.version(),)))
    return submit(release, scenario.staging, reason="try", by=factories.person("priya"), **options)


def perform_dry_run(change_request) -> ChangeRequest:
    dry_run(change_request.number)
    change_request.refresh_from_db()
    return change_request


def make_due(change_request) -> ChangeRequest:
    ChangeRequest.objects.filter(pk=change_request.pk).update(dry_run_due_at=timezone.now())
    return change_request


def approve_as(change_request, username="tom"):
    digest = change_request.statement.digest
    approve(change_request.number, statement_digest=digest, by=factories.person(username))
    change_request.refresh_from_db()


def test_request_awaits_approval_after_dry_run_passes(governed):
    change_request = submitted(governed)
    assert change_request.state == "checking"
    perform_dry_run(change_request)
    assert change_request.state == "awaiting_approval"
    assert change_request.dry_run["result"] == "accepted"
    assert "accepted the dry run" in change_request.dry_run["sentence"]


def test_unbound_image_blocks_without_dry_run(governed):
    change_request = submitted(governed, governed.version("payments-web"))
    assert change_request.state == "blocked"
    assert "has no binding for payments-web" in change_request.blocking[0]
    assert change_request.dry_run == {}


def test_missing_namespace_blocks_until_created(governed, api):
    governed.on_cluster(api.url, namespace="nowhere")
    change_request = perform_dry_run(submitted(governed))
    assert change_request.state == "blocked"
    assert change_request.blocking[0].startswith("Namespace nowhere does not exist")
    api.namespace("nowhere")
    perform_dry_run(make_due(change_request))
    assert change_request.state == "awaiting_approval"


def test_cluster_rejection_blocks_request(governed, api):
    api.fault("error", status=403, method="PATCH", message="no admission for you")
    change_request = perform_dry_run(submitted(governed))
    assert change_request.state == "blocked"
    assert "no admission for you" in change_request.blocking[0]


def test_missing_permission_to_follow_rollout_blocks_request(governed, api):
    api.fault("error", status=403, method="GET", path="/replicasets")
    change_request = perform_dry_run(submitted(governed))
    assert "the replicasets of payments" in change_request.blocking[0]


def test_submit_does_not_wait_for_cluster(governed, sandbox_cluster):
    sandbox_cluster.kill()
    started = timezone.now()
    assert submitted(governed).state == "checking"
    assert timezone.now() - started < timedelta(seconds=3)


@pytest.mark.reasons("target_unavailable", "dry_run")
def test_unreachable_cluster_keeps_promotion_waiting(governed, api):
    api.fault("error", status=503)
    change_request = perform_dry_run(submitted(governed))
    assert change_request.state == "checking"
    assert change_request.blocking[0].startswith(
        "The dry run could not reach the deployment target"
    )
    assert change_request.dry_run_due_at > timezone.now()


def test_unreachable_cluster_does_not_block_rollback(governed, api):
    before = perform_dry_run(submitted(governed))
    approve_as(before)
    run(before)
    current = perform_dry_run(submitted(governed))
    approve_as(current)
    run(current)
    assert (before.state, current.state) == ("deployed", "deployed")
    api.fault("error", status=503)
    change_request = submit(
        before.release,
        governed.staging,
        kind="rollback",
        reason="back",
        by=factories.person("priya"),
    )
    perform_dry_run(change_request)
    assert (change_request.state, change_request.blocking) == ("awaiting_approval", [])
    assert any(
        text.startswith("The dry run could not reach the deployment target")
        for text in change_request.notices
    )


def test_changed_target_needs_new_dry_run(governed, api):
    change_request = perform_dry_run(submitted(governed))
    approve_as(change_request)
    assert change_request.state == "queued"
    governed.bind("payments-web", "web")
    reevaluate(change_request.number)
    change_request.refresh_from_db()
    assert change_request.state == "checking"
    assert perform_dry_run(change_request).state == "awaiting_approval"


def test_approved_request_survives_outage_but_not_rejection(governed, api):
    change_request = perform_dry_run(
        submitted(governed, not_before=timezone.now() + timedelta(days=1))
    )
    approve_as(change_request)
    assert change_request.state == "scheduled"
    api.fault("error", status=503)
    assert perform_dry_run(make_due(change_request)).state == "scheduled"
    api.clear_faults()
    cache.clear()  # reset the backoff for the unavailable target
    api.fault("error", status=422, method="PATCH", message="the cluster has other ideas")
    assert perform_dry_run(make_due(change_request)).state == "blocked"


def test_recently_unavailable_target_is_not_called_again(governed, api):
    api.fault("error", status=503)
    perform_dry_run(submitted(governed))
    api.clear_faults()  # a second call would now succeed
    change_request = perform_dry_run(submitted(governed))
    assert change_request.dry_run["result"] == "no_answer"


def test_sweep_enqueues_dry_run_and_only_one_worker_claims_it(governed):
    change_request = submitted(governed)
    with capture_tasks() as tasks:
        sweep()
    assert get_keys(tasks, DRY_RUN_TASK) == [change_request.number]
    assert claim_dry_run(change_request.number)
    assert claim_dry_run(change_request.number) is None
    assert find_due_dry_runs() == []


def test_late_worker_does_not_overwrite_newer_result(governed):
    change_request = submitted(governed)
    late = claim_dry_run(change_request.number)
    perform_dry_run(make_due(change_request))
    record_dry_run(late, result=DryRunResult.REFUSED, sentence="Outdated.")
    change_request.refresh_from_db()
    assert change_request.dry_run["result"] == "accepted"


def test_manual_target_has_no_dry_run(scenario):
    scenario.set_executor("manual")
    change_request = submitted(scenario)
    assert (change_request.state, change_request.dry_run) == ("queued", {})


@pytest.mark.reasons("dry_run_failed")
def test_missing_webhook_secret_blocks_request(scenario, settings, tmp_path):
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    scenario.set_executor("webhook", webhook_url="http://127.0.0.1:1/x", webhook_secret="payments")
    change_request = perform_dry_run(submitted(scenario))
    assert change_request.state == "blocked"
    assert "cannot be signed" in change_request.blocking[0]
    (tmp_path / "payments").write_text("0123456789abcdef0123456789abcdef")
    assert perform_dry_run(make_due(change_request)).state == "queued"


def test_approve_endpoint_waits_for_pending_dry_run(governed, monkeypatch):
    change_request = submitted(governed)
    path = f"/api/v1/change-requests/{change_request.number}/approve/"
    payload = {"statement_digest": change_request.statement.digest}
    tom = create_api_client(factories.person("tom"))
    monkeypatch.setattr(verdict, "DRY_RUN_WAIT_SECONDS", 0.1)
    assert tom.post(path, payload).status_code == 409
    # A worker performs the dry run while the API call waits.
    monkeypatch.setattr(verdict.time, "sleep", lambda seconds: dry_run(change_request.number))
    assert tom.post(path, payload).json()["state"] == "queued"


def test_dry_run_result_is_shown_in_api_and_on_page(governed, client):
    change_request = perform_dry_run(submitted(governed))
    document = create_api_client(factories.person("vera")).get(
        f"/api/v1/change-requests/{change_request.number}/"
    )
    assert document.json()["dry_run"]["result"] == "accepted"
    client.force_login(factories.person("vera"))
    page = client.get(f"/change-requests/{change_request.label}/?tab=evidence").text
    assert "Dry run passed" in page


def test_adding_binding_unblocks_request(governed):
    change_request = submitted(governed, governed.version("payments-web"))
    assert change_request.state == "blocked"
    artifact = change_request.release.items.get().artifact_version.artifact
    spec = BindingSpec(workload="web", container="app")
    add_binding(governed.staging, artifact, spec, by=governed.oskar)
    reevaluate(change_request.number)
    assert perform_dry_run(change_request).state == "awaiting_approval"
