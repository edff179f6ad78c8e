"""CircleCI gate: an earlier job calls the gate, and Gatehouse approves or cancels the hold job."""

import pytest

from catalog.errors import InvalidInput
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests import factories

WORKFLOW = "5034460f-c7c4-4c43-9457-de07e2029e7b"
HOLD = "a6a6a8a6-8d2c-4c2c-8f4e-0d2f3a6b5c1d"
APPROVE = f"POST /api/v2/workflow/{WORKFLOW}/approve/{HOLD}"
CANCEL = f"POST /api/v2/jobs/{HOLD}/cancel"


@pytest.fixture
def circleci(fake_api):
    """Fake the calls documented in "Workflow orchestration" on circleci.com/docs."""

    def set_status(job="on_hold", workflow="on_hold"):
        hold = {"id": HOLD, "name": "hold", "type": "approval", "status": job}
        build = {"id": "b1", "name": "build", "type": "build", "status": "success"}
        jobs = {"items": [build, hold], "next_page_token": None}
        fake_api.answers[f"GET /api/v2/workflow/{WORKFLOW}/job"] = (200, jobs)
        fake_api.answers[f"GET /api/v2/workflow/{WORKFLOW}"] = (200, {"status": workflow})

    fake_api.answers[APPROVE] = fake_api.answers[CANCEL] = (202, {"message": "Accepted."})
    set_status()
    return set_status


@pytest.fixture
def gate(world, secrets, fake_api, circleci):
    (secrets / "circleci").write_text("CCIPAT_1\n")
    return connect_ci_system(
        world.project, system="circleci", url=fake_api.url, credentials="circleci", by=world.oskar
    )


@pytest.fixture
def call_gate(world):
    ci = factories.service_account(world.project).user

    def call_gate(request, run=WORKFLOW):
        return check_gate(
            world.staging,
            system="circleci",
            run=run,
            job="hold",
            change_request=request.label,
            by=ci,
        )

    return call_gate


def test_the_job_that_set_status_is_approved_when_the_change_may_begin(
    world, gate, fake_api, call_gate
):
    request = world.request()
    assert call_gate(request).decision == "pending"
    process_gate_connection(gate.pk)
    assert fake_api.calls == []
    world.approve(request)
    process_gate_connection(gate.pk)
    assert len(fake_api.said(APPROVE)) == 1
    assert {headers["circle-token"] for _, headers, _ in fake_api.calls} == {"CCIPAT_1"}
    assert GateRequest.objects.get().state == "approved"


def test_hold_job_is_canceled_when_request_is_rejected(world, gate, fake_api, call_gate):
    request = world.request()
    call_gate(request)
    world.reject(request)
    process_gate_connection(gate.pk)
    assert len(fake_api.said(CANCEL)) == 1 and not fake_api.said(APPROVE)


def test_job_that_is_not_on_hold_yet_is_polled_again(world, gate, fake_api, call_gate, circleci):
    call_gate(world.approve(world.request()))
    circleci(job="blocked", workflow="running")
    process_gate_connection(gate.pk)
    assert GateRequest.objects.get().state == "waiting"
    circleci()
    process_gate_connection(gate.pk)
    assert len(fake_api.said(APPROVE)) == 1


def test_failed_workflow_does_not_use_up_approval(world, gate, call_gate, circleci):
    request = world.approve(world.request())
    call_gate(request)
    circleci(job="blocked", workflow="failed")
    process_gate_connection(gate.pk)
    gate_request = GateRequest.objects.get()
    assert (gate_request.state, gate_request.has_claimed) == ("expired", False)
    assert "failed" in gate_request.said


def test_gate_request_expires_when_workflow_is_missing(world, gate, fake_api, call_gate):
    call_gate(world.approve(world.request()), run="another")
    process_gate_connection(gate.pk)
    gate_request = GateRequest.objects.get()
    assert (gate_request.state, gate_request.has_claimed) == ("expired", False)
    gate.refresh_from_db()
    assert gate.trouble == ""


def test_gate_call_fails_when_circleci_is_not_connected(world, call_gate):
    with pytest.raises(InvalidInput) as error:
        call_gate(world.request())
    assert "CircleCI is not connected to payments" in error.value.message


def test_expired_token_is_reported_and_frees_the_approval(world, gate, fake_api, call_gate):
    call_gate(world.approve(world.request()))
    fake_api.answers[APPROVE] = (401, {"message": "You must log in first."})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert "HTTP 401" in gate.trouble
    assert GateRequest.objects.values_list("state", "has_claimed").get() == ("waiting", False)
