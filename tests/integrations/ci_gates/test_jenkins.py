"""Jenkins waits with the webhook-step plugin. Statuses follow its ``WebhookRootAction.java``."""

import pytest

from audit.models import Event
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests import factories

HOOK = "POST /webhook-step/5f7c"


@pytest.fixture
def connect(world, secrets, fake_api):
    (secrets / "hook").write_text("s3cret")
    fields = {"system": "pipeline", "url": f"{fake_api.url}/webhook-step", "credentials": "hook"}
    return lambda: connect_ci_system(world.project, **fields, by=world.oskar)


@pytest.fixture
def call_gate(world):
    ci, change = factories.service_account(world.project).user, world.approve(world.request())
    return lambda **fields: check_gate(
        world.staging, **{"run": "7", "change_request": change.label, **fields}, by=ci
    )


@pytest.mark.parametrize("status", [200, 202], ids=["waiting", "kept for the later wait"])
def test_decision_is_delivered_once(connect, call_gate, fake_api, status):
    gate = connect()
    fake_api.answers[HOOK] = (status, {})
    call_gate(callback=f"{gate.url}/5f7c")
    process_gate_connection(gate.pk)
    process_gate_connection(gate.pk)
    assert [body["decision"] for body in fake_api.said(HOOK)] == ["approved"]
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1


def test_wrong_token_is_reported_and_frees_the_approval(connect, call_gate, fake_api):
    gate = connect()
    fake_api.answers[HOOK] = (403, {})
    call_gate(callback="5f7c")
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert "HTTP 403" in gate.trouble
    assert GateRequest.objects.values_list("state", "has_claimed").get() == ("waiting", False)


def test_callbacks_work_in_a_project_that_has_polled_before(connect, call_gate, fake_api):
    assert call_gate().decision == "approved"
    gate = connect()
    assert call_gate().decision == "approved"
    fake_api.answers[HOOK] = (200, {})
    call_gate(run="8", callback="5f7c")
    process_gate_connection(gate.pk)
    assert [body["decision"] for body in fake_api.said(HOOK)] == ["rejected"]
