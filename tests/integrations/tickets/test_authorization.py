"""A ticket system that decides when a change begins."""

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
from tests.integrations.notifications.helpers import send
from tests.integrations.tickets.conftest import CHANGES
from tests.integrations.tickets.test_systems import connected

LIST = "GET /api/now/table/change_request"


def ask():
    """Ask every system that is due, as the notifier does, however lately it was asked."""
    DecidingSystem.objects.update(looked_at=None, not_before=None)
    JOB.discover_work()
    for pk in JOB.get_due_ids():
        JOB.run(pk, worker="test")


def is_in(servicenow, request, label, value="-1"):
    """Their change is in a state."""
    number = {"value": "CHG0030001", "display_value": "CHG0030001"}
    name = {"value": f"gatehouse:{request.label}", "display_value": f"gatehouse:{request.label}"}
    state = {"value": value, "display_value": label}
    row = {"number": number, "correlation_id": name, "state": state}
    servicenow.answers[LIST] = (200, {"result": [row]})
    ask()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()


@pytest.fixture
def decides(world, secrets, servicenow):
    return connected(world, servicenow, "servicenow-gate", events=["failed"])


def test_a_signed_change_begins_when_servicenow_lets_it(world, servicenow, decides, client):
    request = world.request()
    ask()
    (made,) = servicenow.said(f"POST {CHANGES}/normal")
    assert made["correlation_id"] == f"gatehouse:{request.label}"
    is_in(servicenow, request, "Authorize", "-3")
    client.force_login(world.oskar)
    page = client.get(reverse("notifications:subscription", args=[decides.pk])).content.decode()
    assert "CHG0030001 is Authorize" in page
    world.signed(request)
    assert request.state == "scheduled"
    assert request.held_by == [
        "CHG0030001 is Authorize in ServiceNow, and ServiceNow decides when this begins."
    ]
    is_in(servicenow, request, "Implement")
    assert (request.state, request.held_by) == ("queued", [])


def test_a_change_waits_that_servicenow_has_not_heard_of(world, decides):
    request = world.signed(world.request())
    assert request.state == "scheduled"
    assert "has said nothing of it yet" in request.held_by[0]


def test_a_change_whose_ticket_is_canceled_before_it_begins_waits_again(world, servicenow, decides):
    request = world.request()
    is_in(servicenow, request, "Implement")
    world.signed(request)
    assert request.state == "queued"
    is_in(servicenow, request, "Canceled", "4")
    assert request.state == "scheduled"
    assert "CHG0030001 is Canceled" in request.held_by[0]


def test_while_servicenow_does_not_answer_nothing_begins_and_the_page_says_so(
    world, servicenow, decides, client
):
    request = world.signed(world.request())
    servicenow.answers[LIST] = (503, {})
    ask()
    reevaluate(request.number, by=get_system_user())
    client.force_login(world.priya)
    page = client.get(reverse("portal:change-request", args=[request.number])).content.decode()
    assert "It does not answer" in page


def test_an_answer_that_it_is_gone_lets_nothing_begin(world, servicenow, decides):
    request = world.signed(world.request())
    servicenow.answers[LIST] = (410, {})
    ask()
    queue_test_message(decides.pk, by=world.oskar)
    send()
    decides.refresh_from_db()
    assert decides.ended_at is None
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "scheduled"


def test_when_nobody_asks_servicenow_any_more_what_waited_goes_on(world, decides):
    request = world.signed(world.request())
    end_subscription(decides.pk, by=world.oskar)
    request.refresh_from_db()
    assert request.check_again_at <= timezone.now()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "queued"


def test_an_emergency_waits_for_nobody(world, decides):
    request = world.request(kind=ChangeKind.EMERGENCY, incident="INC-7")
    assert not any("ServiceNow" in each for each in request.held_by)


def test_the_state_in_which_a_change_begins_may_have_another_name(world, secrets, servicenow):
    options = {"begins_in": "In Durchführung", "assignment_group": "Netz"}
    connected(world, servicenow, "servicenow-gate", options=options, events=["failed"])
    request = world.request()
    ask()
    (made,) = servicenow.said(f"POST {CHANGES}/normal")
    assert made["assignment_group"] == "Netz"
    assert "begins_in" not in made
    is_in(servicenow, request, "in durchführung", "2")
    world.signed(request)
    assert request.state == "queued"


def test_other_environments_wait_for_nothing(world, secrets, servicenow):
    connected(world, servicenow, "servicenow-gate", environment=world.production, events=["failed"])
    assert world.signed(world.request()).state == "queued"


def test_channels_that_decide_are_named_so_for_the_statement_that_asks():
    assert get_ticket_gate_channels()
    assert all(name.endswith("-gate") for name in get_ticket_gate_channels())
