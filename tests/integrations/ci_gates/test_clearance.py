"""Workers, CI gates and the verdict agree on "deploy now"."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.lifecycle.queue import find_unclaimed_requests
from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.models import GateConnection
from integrations.ci_gates.processing import process_gate_connection
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_period import remove_calendar_period
from releases.api.change_request_queries import fetch_request_status
from releases.clearance import check_clearance
from releases.models import ChangeRequest
from releases.tasks import sweep
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

GATE = "/api/v1/projects/payments/environments/staging/gate/"


@pytest.fixture
def ci(world):
    return factories.service_account(world.project).user


@pytest.fixture
def gate(world, ci):
    def call(request, run="1", **fields):
        return check_gate(world.staging, run=run, change_request=request.label, by=ci, **fields)

    return call


@pytest.fixture
def verdict(ci):
    client = create_api_client(ci)
    return lambda request: client.get(f"/api/v1/change-requests/{request.number}/verdict/").json()


def approved(world, **fields):
    return world.approve(world.request(**fields))


def freeze(**fields):
    return create_calendar_period(
        "freeze", name="Year end", reason="Closing.", by=factories.admin(), **fields
    )


def browser(user):
    client = Client()
    client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    return client


RESTRICTIONS = {
    "freeze": lambda world, request: freeze(),
    "lock": lambda world, request: lock_environment(world.staging, reason="Busy.", by=world.omar),
    "quarantine": lambda world, request: add_quarantine(
        request.release, reason="Bad.", by=factories.admin()
    ),
    "failed tests": lambda world, request: world.evidence(
        request.release.artifact_versions.get(), FAILED
    ),
}


@pytest.mark.parametrize("restriction", RESTRICTIONS)
@pytest.mark.parametrize("stage", ["queued", "started", "cleared"])
def test_restriction_applies_at_once(world, gate, verdict, stage, restriction):
    request = approved(world)
    if stage == "started":
        run_deployment(request.number, worker="one")
    assert verdict(request)["may_deploy"] is True
    if stage == "cleared":
        assert gate(request).decision == "approved"
    RESTRICTIONS[restriction](world, request)
    assert verdict(request)["may_deploy"] is False
    assert claim_deployment(request.number, worker="two") is None or stage == "cleared"
    assert gate(request).decision != "approved"


@pytest.mark.parametrize("started", [False, True])
def test_gate_waits_for_the_end_of_a_freeze(world, gate, verdict, started):
    request = approved(world)
    if started:
        run_deployment(request.number, worker="one")
    period = freeze()
    result = gate(request)
    assert result.decision == "pending" and "Year end" in result.summary
    sweep()
    during = verdict(request)
    assert (during["decision"], during["may_deploy"]) == ("approved", False)
    assert "Year end" in during["reasons"][0]
    remove_calendar_period(period, reason="Done.", by=factories.admin())
    sweep()
    assert verdict(request)["may_deploy"] is True
    assert gate(request).decision == "approved"
    assert verdict(request)["may_deploy"] is False, "the approval is used up"


@pytest.mark.parametrize("started", [False, True])
def test_may_deploy_expires_when_a_planned_freeze_starts(world, verdict, started):
    period = freeze(starts_at=timezone.now() + timedelta(minutes=2))
    request = approved(world)
    if started:
        run_deployment(request.number, worker="one")
    request.refresh_from_db()
    assert verdict(request)["may_deploy"] is True
    assert request.check_again_at == period.starts_at


def test_verdict_of_a_queued_request_is_one_query(world, ci):
    first, second = approved(world), approved(world)
    with CaptureQueriesContext(connection) as queries:
        assert fetch_request_status(second.number, caller=ci).blocked_by == first.number
    assert len(queries) == 1


def test_page_warns_manual_deployer_about_freeze(world):
    request = approved(world)
    run_deployment(request.number, worker="one")
    freeze()
    reevaluate(request.number, by=get_system_user())
    page = browser(world.omar).get(f"/change-requests/{request.label}/").content.decode()
    assert "Do not deploy now" in page and "Year end" in page
    inbox = browser(world.omar).get("/").content.decode()
    assert "Do not deploy now" in inbox and "Deploy the release and report" not in inbox


def test_override_clears_a_request_that_has_started(world, gate, verdict):
    request = approved(world)
    run_deployment(request.number, worker="one")
    freeze()
    sweep()
    override_restrictions(request.number, reason="Agreed with finance.", by=factories.admin())
    assert verdict(request)["may_deploy"] is True
    assert gate(request).decision == "approved"


@pytest.mark.reasons("request_ended")
def test_expired_request_is_not_started(world):
    request = approved(world)
    ChangeRequest.objects.filter(pk=request.pk).update(expires_at=timezone.now())
    assert claim_deployment(request.number, worker="one") is None


@pytest.mark.slow
def test_second_request_waits_and_names_its_blocker(world, ci, gate, verdict):
    first, second = approved(world), approved(world)
    result = gate(second, run="2")
    assert result.decision == "pending" and f"/{first.label}/" in result.summary
    assert gate(first).decision == "approved"
    assert gate(second, run="2").decision == "pending"

    api, url = create_api_client(ci), f"/api/v1/change-requests/{second.number}/"
    for document in (verdict(second), api.get(url).json(), api.get(f"{url}clearance/").json()):
        assert document["blocked_by"] == first.number
        assert not document.get("may_deploy")
    assert api.get(url).json()["may_begin"]["now"] is False
    page = browser(world.priya).get(f"/change-requests/{second.label}/").content.decode()
    assert f"Queued behind {first.label}" in page
    assert f'href="/change-requests/{first.label}/"' in page

    reported = api.post(f"{GATE}result/", {"run": "1", "result": "succeeded"})
    assert reported.json()["state"] == "succeeded"
    assert gate(second, run="2").decision == "approved"


@pytest.mark.parametrize("kind", ["emergency", "rollback"])
@pytest.mark.slow
def test_urgent_request_goes_to_the_front(world, kind):
    good = world.deployed()
    world.deployed()
    promotion = approved(world)
    fields = {"release": good.release} if kind == "rollback" else {"incident": "INC-7"}
    urgent = approved(world, kind=kind, **fields)
    assert list(ChangeRequest.objects.queued()) == [urgent, promotion]
    assert list(find_unclaimed_requests()) == [urgent.number]
    assert check_clearance(promotion).blocked_by == urgent.number
    assert claim_deployment(promotion.number, worker="one") is None
    assert claim_deployment(urgent.number, worker="one") is not None


def test_other_commit_is_rejected_also_after_the_run_was_cleared(world, gate):
    request = approved(world)
    version = request.release.artifact_versions.get()
    assert gate(request, commit="b" * 40).decision == "rejected"
    assert gate(request, commit=version.commit[:8]).decision == "approved"
    again = gate(request, commit="c" * 40, repository=f"{version.repository}.git")
    assert again.decision == "rejected" and version.commit[:12] in again.summary


def test_commit_of_a_deployment_repository_is_not_compared(world, gate):
    result = gate(approved(world), commit="b" * 40, repository="https://git.example.com/gitops")
    assert result.decision == "approved"


def test_run_that_stopped_polling_does_not_use_up_the_approval(world, gate):
    request = world.request()
    assert gate(request).decision == "pending"
    world.approve(request)
    process_gate_connection(GateConnection.objects.get().pk)
    assert gate(request, run="2").decision == "approved"


def test_only_the_cleared_run_reports_the_result(world, ci, gate):
    request = approved(world)
    run_deployment(request.number, worker="one")
    attest_url = f"/api/v1/deployments/{request.deployments.get().pk}/attest/"
    own = create_api_client(ci)
    other = create_api_client(factories.service_account(world.project, "other-ci").user)
    success = {"result": "succeeded"}
    assert own.post(attest_url, success).status_code == 403
    gate(request)
    assert other.post(attest_url, success).status_code == 403
    assert other.post(f"{GATE}result/", {"run": "1", **success}).status_code == 403
    assert own.post(f"{GATE}result/", {"run": "2", **success}).status_code == 403
    assert own.post(attest_url, success).status_code == 200
    assert own.post(f"{GATE}result/", {"run": "1", **success}).status_code == 200
    failure = {"run": "1", "result": "failed", "comment": "Crashed."}
    assert own.post(f"{GATE}result/", failure).status_code == 409
    request.refresh_from_db()
    assert request.state == "deployed"


@pytest.mark.parametrize("next_by", ["gate", "worker"])
def test_silent_run_holds_the_queue_until_the_timeout(world, gate, settings, next_by):
    first, second = approved(world), approved(world)
    gate(first)
    run_deployment(first.number, worker="one")
    assert list(find_unclaimed_requests()) == []
    settings.GATE_RUN_TIMEOUT_SECONDS = 0
    assert list(find_unclaimed_requests()) == [second.number]
    if next_by == "worker":
        run_deployment(second.number, worker="one")
    assert gate(second, run="2").decision == "approved"
    assert first.deployments.get().state == "errored"
    assert gate(first).decision == "rejected"


def test_slow_run_can_report_while_nothing_is_queued(world, ci, gate, settings):
    settings.GATE_RUN_TIMEOUT_SECONDS = 0
    request = approved(world)
    gate(request)
    run_deployment(request.number, worker="one")
    assert (
        submit_manual_result(request.deployments.get().pk, result="succeeded", by=ci).state
        == "succeeded"
    )


@pytest.mark.parametrize("scopes", [["read", "changes"], ["changes"], ["deployments"]])
def test_location_repeats_the_request_for_the_same_token(world, ci, scopes):
    request = world.request()
    api = create_api_client(ci, scopes)
    location = api.post(GATE, {"run": "1", "change_request": request.label})["Location"]
    assert api.get(location).json()["decision"] == "pending"
    world.approve(request)
    assert create_api_client(ci, ["read"]).get(location).status_code == 403
    assert browser(world.priya).get(location).status_code == 403
    assert create_api_client(world.priya).get(location).status_code == 404
    assert api.get(GATE).status_code == 400
    assert api.get(location).json()["decision"] == "approved"
    second_run = api.post(GATE, {"run": "2", "change_request": request.label})
    assert second_run.json()["decision"] == "rejected"
