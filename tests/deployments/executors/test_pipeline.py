"""The pipeline executor: only a run starts a deployment, and only its job reports."""

from datetime import timedelta

import pytest
from django.db.models import F
from django.test import Client
from django.utils import timezone

from catalog.errors import NotPermitted
from deployments.actions.report_job_status import report_job_status
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.errors import InvalidCallbackToken, NotAwaitingResult
from deployments.lifecycle.queue import find_unclaimed_requests
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.models import Deployment
from deployments.runner.deploy import run_deployment
from deployments.tasks import sweep
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.claim_for_job import claim_for_job
from integrations.ci_gates.actions.report_result import report_result
from releases.clearance.queue_order import RUN_WAITING_WINDOW
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.ci_gates.test_clearance import approved, freeze
from tests.support.api_clients import create_api_client

TOKEN = "a" * 32


@pytest.fixture
def world(cached_world):
    set_target(cached_world.staging, TargetSpec(executor="pipeline"), by=factories.admin())
    return cached_world


@pytest.fixture
def ci(world):
    return factories.service_account(world.project).user


@pytest.fixture
def gate(world, ci):
    return lambda request, run="1": check_gate(
        world.staging, run=run, change_request=request.label, by=ci
    )


@pytest.fixture
def claim(world, ci):
    return lambda request, run="1", token=TOKEN: claim_for_job(
        world.staging, run=run, change_request=request.pk, token=token, by=ci
    )


@pytest.fixture
def deployment(world, gate, claim):
    request = approved(world)
    gate(request)
    claimed = claim(request)
    run_deployment(request.pk, worker="worker")
    return claimed


def get_state(request):
    return ChangeRequest.objects.get(pk=request.pk).state


def test_unclaimed_request_stays_queued_and_names_the_next_step(world):
    request = approved(world)
    run_deployment(request.pk, worker="worker")
    assert (get_state(request), list(find_unclaimed_requests())) == ("queued", [])
    client = Client()
    client.force_login(world.oskar)
    page = client.get(f"/change-requests/{request.label}/", follow=True).text
    assert f"gatehouse deploy staging --request {request.label}" in page


def test_request_keeps_its_place_only_while_a_run_waits(world, gate, deployment):
    first, second = approved(world), approved(world)
    assert gate(first, "2").decision == "pending"
    report_job_status(deployment.pk, TOKEN, status="failed", comment="Exit status 1.")
    assert f"{first.label} is ahead" in gate(second, "3").summary
    ChangeRequest.objects.update(run_waiting_at=F("run_waiting_at") - RUN_WAITING_WINDOW)
    assert gate(second, "3").decision == "approved"
    assert get_state(first) == "queued"


def test_freeze_before_the_gate_or_the_claim_stops_the_job(world, gate, claim):
    request, other = approved(world), approved(world)
    gate(request)
    freeze()
    with pytest.raises(NotAwaitingResult, match="Year end"):
        claim(request)
    assert "Year end" in gate(other, "2").summary
    with pytest.raises(NotPermitted, match="Wait for clearance"):
        claim(other, "2")


def test_only_the_claiming_job_can_deploy_and_report(world, ci, claim, deployment):
    request = deployment.change_request
    assert claim(request) == deployment
    with pytest.raises(NotAwaitingResult, match="Another job"):
        claim(request, token="b" * 32)
    with pytest.raises(NotPermitted):
        claim(request, run="2")
    with pytest.raises(InvalidCallbackToken):
        report_job_status(deployment.pk, "b" * 32, status="succeeded")
    with pytest.raises(NotPermitted):
        report_result(world.staging, run="1", result="succeeded", by=ci)
    with pytest.raises(NotPermitted):
        submit_manual_result(deployment.pk, result="succeeded", by=ci)
    for _ in range(2):
        assert report_job_status(deployment.pk, TOKEN, status="succeeded").state == "succeeded"
    assert get_state(request) == "deployed"


def test_lost_job_ends_as_errored_and_frees_the_environment(world, gate, deployment):
    waiting = approved(world)
    Deployment.objects.update(give_up_at=timezone.now())
    ChangeRequest.objects.filter(state="deploying").update(
        run_cleared_at=timezone.now() - timedelta(hours=2)
    )
    report_job_status(deployment.pk, TOKEN, status="running")
    sweep()
    assert [gate(waiting, "2").decision for _ in range(2)] == ["pending", "pending"]

    Deployment.objects.update(give_up_at=timezone.now())
    sweep()
    deployment.refresh_from_db()
    assert (deployment.state, "no heartbeat" in deployment.reason) == ("errored", True)
    assert not report_job_status(deployment.pk, TOKEN, status="running").should_stop
    assert gate(waiting, "2").decision == "approved"
    assert report_job_status(deployment.pk, TOKEN, status="running").should_stop
    with pytest.raises(NotAwaitingResult, match="already ended as errored"):
        report_job_status(deployment.pk, TOKEN, status="succeeded")


def test_user_can_end_a_claimed_deployment(deployment):
    submit_manual_result(deployment.pk, result="failed", comment="Stuck.", by=factories.admin())
    assert report_job_status(deployment.pk, TOKEN, status="running").should_stop


def test_target_is_set_through_the_api_and_exported(world):
    client = create_api_client(factories.admin())
    path = "/api/v1/projects/payments/environments/staging/target/"
    response = client.put(path, {"executor": "pipeline", "timeout_seconds": 900}, format="json")
    assert (response.status_code, response.json()["executor"]) == (200, "pipeline")
    assert "executor: pipeline" in client.get("/api/v1/config/").content.decode()


@pytest.mark.parametrize("status", ["failed", "interrupted"])
def test_job_that_ends_before_a_worker_runs_is_not_skipped(world, gate, claim, status):
    request = approved(world)
    gate(request)
    deployment = claim(request)
    report_job_status(deployment.pk, TOKEN, status=status, comment="Exit status 255.")
    assert deployment.steps.get().state == "failed"
    [(_, state)] = get_deployed_states([world.staging])
    assert [doubt.number for doubt in state.doubts] == [request.number]
