"""Nobody is asked to sign what the target would refuse."""

from datetime import timedelta

import pytest
from django.core.cache import cache
from django.utils import timezone

from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.claim_dry_run import claim_dry_run
from deployments.actions.record_dry_run import record_dry_run
from deployments.lifecycle.queue import due_dry_runs
from deployments.runner.dry_run import dry_run
from deployments.tasks import sweep
from releases.actions.approve import approve
from releases.actions.submit import submit
from releases.api import verdict
from releases.evaluation.target_dry_run import DryRunResult
from releases.models import ChangeRequest
from releases.tasks import reevaluate
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import client_of

ONE_SIGNS = {
    "approvals": [{"name": "devs", "title": "Devs", "roles": ["developer"], "required": 1}]
}


@pytest.fixture
def signed_by_one(ground, api):
    """staging on the cluster, where one developer has to sign."""
    ground.policy("one-signs", **ONE_SIGNS)
    ground.on_cluster(api.url)
    ground.bind()
    return ground


def submitted(ground, *versions, **more) -> ChangeRequest:
    """As it stands before any worker has looked at it."""
    release = ground.sealed(*(versions or (ground.version(),)))
    return submit(release, ground.staging, reason="try", by=factories.person("priya"), **more)


def asked(change_request) -> ChangeRequest:
    dry_run(change_request.number)
    change_request.refresh_from_db()
    return change_request


def due(change_request) -> ChangeRequest:
    ChangeRequest.objects.filter(pk=change_request.pk).update(dry_run_due_at=timezone.now())
    return change_request


def sign(change_request, username="tom"):
    digest = change_request.statement.digest
    approve(change_request.number, statement_digest=digest, by=factories.person(username))
    change_request.refresh_from_db()


def test_people_are_asked_when_the_cluster_would_take_it(signed_by_one):
    change_request = submitted(signed_by_one)
    assert change_request.state == "checking"
    asked(change_request)
    assert change_request.state == "awaiting_approval"
    assert change_request.dry_run["result"] == "accepted"
    assert "would take the change" in change_request.dry_run["sentence"]


def test_an_image_without_a_workload_blocks_at_once(signed_by_one):
    change_request = submitted(signed_by_one, signed_by_one.version("payments-web"))
    assert change_request.state == "blocked"
    assert "No workload of the target is bound to payments-web" in change_request.blocking[0]
    assert change_request.dry_run == {}


def test_a_namespace_that_is_not_there_blocks_and_heals(signed_by_one, api):
    signed_by_one.on_cluster(api.url, namespace="nowhere")
    change_request = asked(submitted(signed_by_one))
    assert change_request.state == "blocked"
    assert change_request.blocking[0].startswith("The cluster has no namespace nowhere.")
    api.namespace("nowhere")
    asked(due(change_request))
    assert change_request.state == "awaiting_approval"


def test_a_cluster_that_refuses_blocks(signed_by_one, api):
    api.fault("error", status=403, method="PATCH", message="no admission for you")
    change_request = asked(submitted(signed_by_one))
    assert change_request.state == "blocked"
    assert "no admission for you" in change_request.blocking[0]


def test_a_missing_right_to_watch_a_rollout_is_found_before_anybody_signs(signed_by_one, api):
    api.fault("error", status=403, method="GET", path="/replicasets")
    change_request = asked(submitted(signed_by_one))
    assert "the replicasets of payments" in change_request.blocking[0]


def test_submitting_waits_for_no_cluster(signed_by_one, sandbox_cluster):
    sandbox_cluster.kill()
    began = timezone.now()
    assert submitted(signed_by_one).state == "checking"
    assert timezone.now() - began < timedelta(seconds=3)


def test_a_promotion_waits_for_a_cluster_that_cannot_be_asked(signed_by_one, api):
    api.fault("error", status=503)
    change_request = asked(submitted(signed_by_one))
    assert change_request.state == "blocked"
    assert change_request.blocking[0].startswith("Nobody could ask the target")
    assert change_request.dry_run_due_at > timezone.now()


def test_a_rollback_does_not_wait_for_a_cluster_that_cannot_be_asked(signed_by_one, api):
    before = asked(submitted(signed_by_one))
    sign(before)
    run(before)
    current = asked(submitted(signed_by_one))
    sign(current)
    run(current)
    assert (before.state, current.state) == ("deployed", "deployed")
    api.fault("error", status=503)
    change_request = submit(
        before.release,
        signed_by_one.staging,
        kind="rollback",
        reason="back",
        by=factories.person("priya"),
    )
    asked(change_request)
    assert (change_request.state, change_request.blocking) == ("awaiting_approval", [])
    assert any(text.startswith("Nobody could ask the target") for text in change_request.notices)


def test_another_target_is_asked_again_before_people_are(signed_by_one, api):
    change_request = asked(submitted(signed_by_one))
    sign(change_request)
    assert change_request.state == "queued"
    signed_by_one.bind("payments-web", "web")
    reevaluate(change_request.number)
    change_request.refresh_from_db()
    assert change_request.state == "checking"
    assert asked(change_request).state == "awaiting_approval"


def test_a_signature_outlives_an_outage_and_not_a_refusal(signed_by_one, api):
    change_request = asked(submitted(signed_by_one, not_before=timezone.now() + timedelta(days=1)))
    sign(change_request)
    assert change_request.state == "scheduled"
    api.fault("error", status=503)
    assert asked(due(change_request)).state == "scheduled"
    api.lift()
    cache.clear()  # the quiet time is over
    api.fault("error", status=422, method="PATCH", message="the cluster has other ideas")
    assert asked(due(change_request)).state == "blocked"


def test_nobody_else_waits_for_a_target_that_was_silent_just_now(signed_by_one, api, monkeypatch):
    api.fault("error", status=503)
    asked(submitted(signed_by_one))
    monkeypatch.setattr(
        "deployments.runner.dry_run.get_executor", lambda target: pytest.fail("asked")
    )
    change_request = asked(submitted(signed_by_one))
    assert change_request.dry_run["result"] == "no_answer"


def test_a_question_is_asked_by_one_worker_and_a_lost_one_is_found(signed_by_one, monkeypatch):
    change_request = submitted(signed_by_one)
    nudged = []
    monkeypatch.setattr("deployments.tasks.enqueue_dry_run", nudged.append)
    sweep()
    assert nudged == [change_request.number]
    assert claim_dry_run(change_request.number)
    assert claim_dry_run(change_request.number) is None
    assert due_dry_runs() == []


def test_a_late_worker_does_not_overwrite_its_successors_result(signed_by_one):
    change_request = submitted(signed_by_one)
    late = claim_dry_run(change_request.number)
    asked(due(change_request))
    record_dry_run(late, result=DryRunResult.REFUSED, sentence="Outdated.")
    change_request.refresh_from_db()
    assert change_request.dry_run["result"] == "accepted"


def test_a_target_by_hand_is_not_asked(ground):
    ground.reached_by("manual")
    change_request = submitted(ground)
    assert (change_request.state, change_request.dry_run) == ("queued", {})


def test_a_webhook_whose_secret_nobody_mounted_blocks(ground, settings, tmp_path):
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    ground.reached_by("webhook", webhook_url="http://127.0.0.1:1/x", webhook_secret="payments")
    change_request = asked(submitted(ground))
    assert change_request.state == "blocked"
    assert "cannot be signed" in change_request.blocking[0]
    (tmp_path / "payments").write_text("0123456789abcdef0123456789abcdef")
    assert asked(due(change_request)).state == "queued"


def test_a_program_that_signs_right_after_asking_waits_for_the_target(signed_by_one, monkeypatch):
    change_request = submitted(signed_by_one)
    path = f"/api/v1/change-requests/{change_request.number}/approve/"
    signature = {"statement_digest": change_request.statement.digest}
    tom = client_of(factories.person("tom"))
    monkeypatch.setattr(verdict, "DRY_RUN_WAIT_SECONDS", 0.1)
    assert tom.post(path, signature).status_code == 409
    # A worker asks the target meanwhile.
    monkeypatch.setattr(verdict.time, "sleep", lambda seconds: dry_run(change_request.number))
    assert tom.post(path, signature).json()["state"] == "queued"


def test_what_the_target_said_stands_on_the_request(signed_by_one, client):
    change_request = asked(submitted(signed_by_one))
    document = client_of(factories.person("vera")).get(
        f"/api/v1/change-requests/{change_request.number}/"
    )
    assert document.json()["dry_run"]["result"] == "accepted"
    client.force_login(factories.person("vera"))
    page = client.get(f"/change-requests/{change_request.label}/").content.decode()
    assert "Tried on the target, without effect" in page


def test_a_binding_may_be_added_while_a_request_waits(signed_by_one):
    change_request = submitted(signed_by_one, signed_by_one.version("payments-web"))
    assert change_request.state == "blocked"
    artifact = change_request.release.items.get().artifact_version.artifact
    spec = BindingSpec(workload="web", container="app")
    add_binding(signed_by_one.staging, artifact, spec, by=signed_by_one.oskar)
    reevaluate(change_request.number)
    assert asked(change_request).state == "awaiting_approval"
