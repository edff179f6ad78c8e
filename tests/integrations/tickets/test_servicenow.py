"""ServiceNow changes follow the change model, against a simulated instance."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import get_system_user
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.resend_delivery import resend_delivery
from integrations.notifications.channel import CLOSING_EVENTS
from integrations.notifications.registry import get_notification_types
from integrations.tickets.models import DecidingSystem, Ticket
from integrations.tickets.systems.servicenow.change_model import ChangeModel
from integrations.tickets.systems.servicenow.channel import CHANNEL
from integrations.tickets.systems.servicenow.client import ServiceNowClient
from integrations.tickets.systems.servicenow.columns import choose_change_type
from releases.models import ChangeKind, ChangeRequest, Statement
from releases.states import FINAL_STATES
from releases.workflow.transitions import mark_aborted
from tests.integrations.notifications.helpers import queue_and_send, send_due
from tests.integrations.tickets.servers import TEMPLATE, ServiceNow
from tests.integrations.tickets.test_authorization import poll
from tests.integrations.tickets.test_systems import connect_channel

WHOLE_WAY = ["Assess", "Authorize", "Scheduled", "Implement", "Review", "Closed"]
OAUTH = {"oauth_client_id": "gatehouse"}


@pytest.fixture
def instance(secrets):
    server = ServiceNow()
    yield server
    server.stop()


def mirror(world, instance, **options):
    return connect_channel(world, instance, "servicenow", options=options)


def send_test(world, subscription):
    delivery = queue_test_message(subscription.pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    return delivery.answer


def test_change_follows_the_request_to_closed(world, instance):
    mirror(world, instance, assignment_group="CAB", justification="{reason} ({url})")
    request = world.request(reason="Instant transfers.")
    queue_and_send()
    (change,) = instance.changes
    assert (change["assignment_group"], change["history"]) == ("CAB", ["Assess"])
    assert change["justification"].startswith("Instant transfers. (http")
    world.deployed(request)
    queue_and_send()
    assert instance.changes == [change]
    assert (change["history"], change["close_code"]) == (WHOLE_WAY, "successful")
    assert "deployed" in change["close_notes"]
    assert change["work_start"] <= change["work_end"]


def test_scheduled_request_sets_planned_dates(world, instance):
    mirror(world, instance, planned_minutes="90")
    start = timezone.now() + timedelta(days=1)
    world.approve(world.request(not_before=start))
    queue_and_send()
    (change,) = instance.changes
    assert change["history"] == WHOLE_WAY[:3]
    assert change["start_date"] == f"{start:%Y-%m-%d %H:%M:%S}"
    assert change["end_date"] == f"{start + timedelta(minutes=90):%Y-%m-%d %H:%M:%S}"
    assert "planned_minutes" not in change


def test_every_end_is_delivered_and_finishes_the_change(world, instance):
    subscription = mirror(world, instance)
    client = ServiceNowClient(subscription, CHANNEL.secret_ref(subscription))
    kinds = get_notification_types()
    events = {str(event) for name in CLOSING_EVENTS for event in kinds[name].events}
    for state in FINAL_STATES:
        assert f"releases.{state}" in events
        stored = instance.add(str(state))
        stored.update(close_code="unsuccessful", close_notes="Ended.")
        ChangeModel({}).follow(client, client.find_changes([state])[state], state)
        is_canceled = state in {"rejected", "expired", "withdrawn", "superseded"}
        assert stored["history"] == (["Canceled"] if is_canceled else WHOLE_WAY), state


def test_ends_close_the_change_without_being_subscribed(world, instance):
    connect_channel(world, instance, "servicenow", events=["signature_missing"])
    rejected = world.request(environment=world.staging)
    queue_and_send()
    world.reject(rejected)
    world.reject(world.request())  # ended before it was mirrored
    aborted = world.request()
    queue_and_send()
    world.start_deployment(aborted)
    aborted.refresh_from_db()
    with transaction.atomic():
        mark_aborted(aborted, by=get_system_user(), why="Year-end freeze.")
    queue_and_send()
    first, second = instance.changes
    assert first["history"] == ["Assess", "Canceled"]
    assert (second["history"], second["close_code"]) == (WHOLE_WAY, "unsuccessful")


def test_unmet_condition_is_named_and_resending_closes_the_change(world, instance):
    subscription = mirror(world, instance)
    instance.unmet[-2] = "CAB approval"
    world.deployed()
    queue_and_send()
    delivery = subscription.deliveries.get(kind="deployed")
    assert delivery.state == "given_up"
    assert "stays in Authorize. The move to Scheduled requires: CAB approval." in delivery.answer
    assert "CAB approval" in instance.changes[0]["notes"][-1]
    instance.unmet.clear()
    resend_delivery(delivery.pk, by=world.oskar)
    send_due()
    assert instance.changes[0]["history"] == WHOLE_WAY


@pytest.mark.parametrize(
    ("behavior", "answer"),
    [
        ({"ignores_state": True}, "ignored the move to Assess"),
        ({"has_models": False, "unmet": {-3: "Approval"}}, "HTTP 403"),
        ({"models": {"normal": {7: []}}, "labels": {7: "Draft"}}, "in the states option"),
    ],
)
def test_change_that_does_not_move_is_reported(world, instance, behavior, answer):
    vars(instance).update(behavior)
    subscription = connect_channel(world, instance, "servicenow", events=["deployed"])
    world.deployed()
    queue_and_send()
    assert answer in subscription.deliveries.get().answer


def test_custom_model_is_followed_by_label(world, instance):
    instance.labels = {-1: "Draft", 4: "Ready", 20: "On hold", 30: "Rollout", 40: "Done"}
    instance.models = {"normal": {-1: [20, 4], 4: [20, 30], 30: [40]}}
    mirror(world, instance, states="Draft, Ready, Rollout, Done", begins_in="Rollout")
    world.deployed()
    queue_and_send()
    assert instance.changes[0]["history"] == ["Ready", "Rollout", "Done"]


def test_template_creates_a_standard_change_in_any_language(world, instance):
    instance.labels = {value: f"Status {value}" for value in instance.labels}
    subscription = mirror(world, instance, template=TEMPLATE)
    assert send_test(world, subscription).endswith(
        "description, end_date, short_description, start_date."
    )
    world.deployed()
    queue_and_send()
    (change,) = instance.changes
    assert (change["type"], change["state"]) == ("standard", 3)


def test_standard_template_is_only_for_standard_changes():
    options = {"standard_template": TEMPLATE}
    for result, expected in ((True, f"standard/{TEMPLATE}"), (False, "normal")):
        request = ChangeRequest(statement=Statement(document={"standard": {"result": result}}))
        assert choose_change_type(options, request) == expected
    emergency = ChangeRequest(kind=ChangeKind.EMERGENCY)
    assert choose_change_type({"template": TEMPLATE}, emergency) == "emergency"


def test_connection_test_names_a_missing_template(world, instance):
    assert "Cannot read the template" in send_test(
        world, mirror(world, instance, template="a" * 32)
    )


def test_invalid_settings_are_rejected(world, instance):
    for options in ({"template": "../x"}, {"planned_minutes": "0"}, {"states": "New, Closed"}):
        with pytest.raises(InvalidInput, match=next(iter(options))):
            mirror(world, instance, **options)


def test_oauth_token_is_cached_and_renewed(world, instance):
    subscription = mirror(world, instance, **OAUTH)
    for revoke, lifetime, issued in ((0, 1799, 1), (0, 1799, 1), (1, 30, 2), (0, 30, 3)):
        instance.tokens, instance.lifetime = [] if revoke else instance.tokens, lifetime
        assert send_test(world, subscription).startswith("Authenticated")
        assert instance.issued == issued


def test_wrong_client_secret_does_not_get_the_cached_token(world, instance, secrets):
    subscription = mirror(world, instance, **OAUTH)
    send_test(world, subscription)
    (secrets / "bot").write_text("guessed")
    answer = send_test(world, subscription)
    assert "HTTP 401 (server_error)" in answer and "guessed" not in answer


def test_gate_closes_its_change_but_never_clears_it(world, instance):
    connect_channel(world, instance, "servicenow-gate", events=["approved"], options=OAUTH)
    # Neither of these may create the change as pre-approved or move it.
    mirror(world, instance, template=TEMPLATE)
    connect_channel(world, instance, "servicenow-gate", options={"template": TEMPLATE})
    request = world.request()
    queue_and_send()
    assert instance.changes == []
    poll()
    world.approve(request)
    queue_and_send()
    (change,) = instance.changes
    assert (change["type"], change["history"], request.state) == ("normal", [], "scheduled")
    world.reject(request)
    queue_and_send()
    assert change["history"] == ["Canceled"]


def test_gate_pages_past_duplicates_and_goes_on_after_a_rejected_change(world, instance):
    connect_channel(world, instance, "servicenow-gate")
    instance.rejected_text = "Rejected by a policy"
    first = world.request()
    for _ in range(200):
        instance.add(f"gatehouse:{first.label}", state=-1 if instance.changes else -3)
    second = world.request(world.release(world.version("ledger")))
    instance.add(f"gatehouse:{second.label}", state=-1)
    world.request(world.release(world.version("risk")), reason=instance.rejected_text)
    last = world.request(world.release(world.version("cards")))
    poll()
    states = dict(Ticket.objects.values_list("change_request", "state"))
    assert states == {first.pk: "Authorize", second.pk: "Implement", last.pk: "New"}
    assert "Data Policy Exception" in DecidingSystem.objects.get().trouble
