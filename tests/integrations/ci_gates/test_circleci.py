"""CircleCI's approval job: a job before it asks, and we approve it, or cancel it."""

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
def circleci(forge):
    """As circleci.com/docs, "Workflow orchestration", shows the calls and their answers."""

    def holds(job="on_hold", workflow="on_hold"):
        hold = {"id": HOLD, "name": "hold", "type": "approval", "status": job}
        build = {"id": "b1", "name": "build", "type": "build", "status": "success"}
        listed = {"items": [build, hold], "next_page_token": None}
        forge.answers[f"GET /api/v2/workflow/{WORKFLOW}/job"] = (200, listed)
        forge.answers[f"GET /api/v2/workflow/{WORKFLOW}"] = (200, {"status": workflow})

    forge.answers[APPROVE] = forge.answers[CANCEL] = (202, {"message": "Accepted."})
    holds()
    return holds


@pytest.fixture
def gate(world, secrets, forge, circleci):
    (secrets / "circleci").write_text("CCIPAT_1\n")
    return connect_ci_system(
        world.project, system="circleci", url=forge.url, credentials="circleci", by=world.oskar
    )


@pytest.fixture
def asks(world):
    ci = factories.service_account(world.project).user

    def asks(request, run=WORKFLOW):
        return check_gate(
            world.staging,
            system="circleci",
            run=run,
            job="hold",
            change_request=request.label,
            by=ci,
        )

    return asks


def test_the_job_that_holds_is_approved_when_the_change_may_begin(world, gate, forge, asks):
    request = world.request()
    assert asks(request).decision == "pending"
    process_gate_connection(gate.pk)
    assert forge.calls == []
    world.signed(request)
    process_gate_connection(gate.pk)
    assert len(forge.said(APPROVE)) == 1
    assert {headers["circle-token"] for _, headers, _ in forge.calls} == {"CCIPAT_1"}
    assert GateRequest.objects.get().state == "approved"


def test_after_a_no_the_job_is_cancelled(world, gate, forge, asks):
    request = world.request()
    asks(request)
    world.rejected(request)
    process_gate_connection(gate.pk)
    assert len(forge.said(CANCEL)) == 1 and not forge.said(APPROVE)


def test_a_job_that_does_not_hold_yet_is_looked_at_again(world, gate, forge, asks, circleci):
    asks(world.signed(world.request()))
    circleci(job="blocked", workflow="running")
    process_gate_connection(gate.pk)
    assert GateRequest.objects.get().state == "waiting"
    circleci()
    process_gate_connection(gate.pk)
    assert len(forge.said(APPROVE)) == 1


def test_a_workflow_that_failed_before_uses_up_no_approval(world, gate, asks, circleci):
    request = world.signed(world.request())
    asks(request)
    circleci(job="blocked", workflow="failed")
    process_gate_connection(gate.pk)
    ended = GateRequest.objects.get()
    assert (ended.state, ended.has_claimed) == ("expired", False)
    assert "failed" in ended.said


def test_a_workflow_that_is_not_there_is_not_asked_for_again(world, gate, forge, asks):
    asks(world.signed(world.request()), run="another")
    process_gate_connection(gate.pk)
    ended = GateRequest.objects.get()
    assert (ended.state, ended.has_claimed) == ("expired", False)
    gate.refresh_from_db()
    assert gate.trouble == ""


def test_a_project_that_is_not_connected_says_so(world, asks):
    with pytest.raises(InvalidInput) as refused:
        asks(world.request())
    assert "CircleCI is not connected to payments" in refused.value.message
