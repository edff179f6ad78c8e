"""A ticket system as an approval gate that decides when a deployment starts."""

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.models import get_system_user
from integrations.notifications.actions.end_subscription import end_subscription
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.tickets.models import DecidingSystem
from integrations.tickets.notifier_job import JOB
from integrations.tickets.polling import get_ticket_gate_channels
from releases.actions.reevaluate import reevaluate
from releases.models import ChangeKind
from tests.integrations.notifications.helpers import send_due
from tests.integrations.tickets.conftest import CHANGES
from tests.integrations.tickets.test_systems import connect_channel

pytestmark = pytest.mark.core

LIST = "GET /api/now/table/change_request"


def poll():
    """Poll every ticket system as the notifier does, ignoring the poll interval."""
    DecidingSystem.objects.update(looked_at=None, not_before=None)
    JOB.discover_work()
    for pk in JOB.get_due_ids():
        JOB.run(pk, worker="test")


def set_ticket_state(servicenow, request, label, value="-1"):
    """Set the ServiceNow change's state, then poll and reevaluate the request."""
    number = {"value": "CHG0030001", "display_value": "CHG0030001"}
    name = {"value": f"gatehouse:{request.label}", "display_value": f"gatehouse:{request.label}"}
    state = {"value": value, "display_value": label}
    row = {"sys_id": {"value": "c0ffee"}, "number": number, "correlation_id": name, "state": state}
    servicenow.answers[LIST] = (200, {"result": [row]})
    poll()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()


@pytest.fixture
def ticket_gate(world, secrets, servicenow):
    return connect_channel(world, servicenow, "servicenow-gate", events=["failed"])


def test_approved_request_is_queued_when_servicenow_allows_it(
    world, servicenow, ticket_gate, client
):
    request = world.request()
    poll()
    (created,) = servicenow.said(f"POST {CHANGES}/normal")
    assert created["correlation_id"] == f"gatehouse:{request.label}"
    set_ticket_state(servicenow, request, "Authorize", "-3")
    client.force_login(world.oskar)
    page = client.get(reverse("notifications:subscription", args=[ticket_gate.pk])).content.decode()
    assert "CHG0030001 is Authorize" in page
    world.approve(request)
    assert request.state == "scheduled"
    assert request.held_by == ["Waiting for approval in ServiceNow: CHG0030001 is Authorize."]
    set_ticket_state(servicenow, request, "Implement")
    assert (request.state, request.held_by) == ("queued", [])


@pytest.mark.reasons("undecided_ticket")
def test_request_waits_until_servicenow_has_ticket(world, ticket_gate):
    request = world.approve(world.request())
    assert request.state == "scheduled"
    assert "has not reported a ticket yet" in request.held_by[0]


def test_queued_request_waits_again_when_ticket_is_canceled(world, servicenow, ticket_gate):
    request = world.request()
    set_ticket_state(servicenow, request, "Implement")
    world.approve(request)
    assert request.state == "queued"
    set_ticket_state(servicenow, request, "Canceled", "4")
    assert request.state == "scheduled"
    assert "CHG0030001 is Canceled" in request.held_by[0]


def test_servicenow_outage_is_shown_on_request_page(world, servicenow, ticket_gate, client):
    request = world.approve(world.request())
    servicenow.answers[LIST] = (503, {})
    poll()
    reevaluate(request.number, by=get_system_user())
    client.force_login(world.priya)
    page = client.get(reverse("portal:change-request", args=[request.number])).content.decode()
    assert "The last request failed" in page


def test_http_410_does_not_remove_ticket_gate(world, servicenow, ticket_gate):
    request = world.approve(world.request())
    servicenow.answers[LIST] = (410, {})
    poll()
    queue_test_message(ticket_gate.pk, by=world.oskar)
    send_due()
    ticket_gate.refresh_from_db()
    assert ticket_gate.ended_at is None
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "scheduled"


def test_ending_subscription_unblocks_waiting_requests(world, ticket_gate):
    request = world.approve(world.request())
    end_subscription(ticket_gate.pk, by=world.oskar)
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "queued"


def test_emergency_request_skips_ticket_gate(world, ticket_gate):
    request = world.request(kind=ChangeKind.EMERGENCY, incident="INC-7")
    assert not any("ServiceNow" in blocker for blocker in request.held_by)


def test_start_state_is_configurable(world, secrets, servicenow):
    options = {"begins_in": "In Durchführung", "assignment_group": "Netz"}
    connect_channel(world, servicenow, "servicenow-gate", options=options, events=["failed"])
    request = world.request()
    poll()
    (created,) = servicenow.said(f"POST {CHANGES}/normal")
    assert created["assignment_group"] == "Netz"
    assert "begins_in" not in created
    set_ticket_state(servicenow, request, "in durchführung", "2")
    world.approve(request)
    assert request.state == "queued"


def test_ticket_gate_does_not_block_other_environments(world, secrets, servicenow):
    connect_channel(
        world, servicenow, "servicenow-gate", environment=world.production, events=["failed"]
    )
    assert world.approve(world.request()).state == "queued"


def test_ticket_gate_channel_names_end_with_gate():
    assert get_ticket_gate_channels()
    assert all(name.endswith("-gate") for name in get_ticket_gate_channels())
