"""Requests for action arrive on time, and messages show readable times."""

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from django.core import mail
from django.urls import reverse
from django.utils import timezone

from catalog.actions.update_user import update_user
from catalog.models import get_system_user
from catalog.zones import format_time
from deployments.live_state.rollback import roll_back
from integrations.notifications.actions.set_preferences import set_notification_preferences
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery, Frequency, Subscription
from releases.actions.reevaluate import reevaluate
from releases.actions.reschedule import reschedule
from tests.integrations.notifications.helpers import advance_time, queue_all, queue_and_send

EVENTS = ["signature_missing", "rejected"]
LOS_ANGELES = ZoneInfo("America/Los_Angeles")


@pytest.fixture(params=["email", "slack"])
def subscription(request, world, secrets):
    if request.param == "email":
        return set_notification_preferences(events=EVENTS, pace="at_once", by=world.tom)
    return subscribe(
        channel="slack", secret="chat", events=EVENTS, project=world.project, by=world.oskar
    )


def reach_limit(subscription, kind):
    now = timezone.now()
    for name in "abcde":
        subscription.deliveries.create(
            message_id=name, together=name, kind=kind, state="sent", due_at=now, done_at=now
        )


def get_sent(subscription):
    queue_and_send()
    sent = subscription.deliveries.filter(state="sent").exclude(subject="")
    return list(sent.values_list("subject", "kind"))


def test_status_messages_do_not_delay_a_request_for_approval(world, subscription):
    reach_limit(subscription, "deployed")
    rejected = world.reject(world.approve(world.request(), "tom"))
    request = world.request()
    assert get_sent(subscription) == [(request.label, "signature_missing")]
    advance_time(minutes=11)
    assert (rejected.label, "rejected") in get_sent(subscription)


@pytest.mark.parametrize(
    ("kind", "pace"), [("rollback", "at_once"), ("rollback", "hourly"), ("emergency", "daily")]
)
def test_recovery_skips_limits_and_digests(world, subscription, kind, pace):
    Subscription.objects.filter(pk=subscription.pk).update(pace=pace)
    reach_limit(subscription, "signature_missing")
    earlier = world.deployed()
    world.deployed()
    promotion = world.request()
    recovery = world.request(earlier.release, kind=kind, by=world.priya)
    sent = get_sent(subscription)
    assert (recovery.label, "signature_missing") in sent
    assert (promotion.label, "signature_missing") not in sent


def test_digest_starts_with_approvals_and_counts_each_request_once(world):
    set_notification_preferences(events=EVENTS, pace="daily", by=world.tom)
    world.reject(world.approve(world.request(), "tom"))
    request = world.request()
    queue_all()
    advance_time(days=2)
    assert queue_and_send()["tom"] == [
        "[payments] 1 request needs your approval (+1 other message)"
    ]
    [digest] = [message for message in mail.outbox if message.to == [world.tom.email]]
    assert digest.body.startswith(f"[payments] {request.label} needs approval")


@pytest.mark.parametrize("was_sent", [False, True])
def test_expiry_warning_follows_rescheduling(world, was_sent):
    request = world.request()
    queue_all()
    warnings = Delivery.objects.filter(kind="expiring", state="waiting")
    if was_sent:
        warnings.update(state="sent", done_at=timezone.now())
    for start in (timezone.now() + timedelta(days=30), None):
        request = reschedule(request.number, not_before=start, by=world.priya)
        queue_all()
        assert [row.due_at for row in warnings.all()] == [
            request.expires_at - timedelta(days=1)
        ] * 3


def test_daily_digest_follows_the_browser_time_zone(world, client):
    client.force_login(world.tom)
    client.cookies["time_zone"] = LOS_ANGELES.key
    client.post(reverse("notifications:mine"), {"events": EVENTS, "pace": "daily"})
    world.request()
    queue_all()
    delivery = Delivery.objects.filter(subscription__owner=world.tom).earliest("due_at")
    assert delivery.due_at.astimezone(LOS_ANGELES).hour == 8


def test_times_are_local_in_own_email_and_utc_in_chat(world, secrets, receiver):
    set_notification_preferences(events=["approved"], pace=Frequency.IMMEDIATE, by=world.priya)
    for user in (world.priya, world.oskar):
        update_user(user, time_zone=LOS_ANGELES.key, by=user)
    subscribe(
        channel="slack", secret="chat", events=["approved"], project=world.project, by=world.oskar
    )
    request = world.approve(world.request(not_before=timezone.now() + timedelta(days=2)))
    queue_and_send()
    assert format_time(request.not_before.astimezone(LOS_ANGELES)) in mail.outbox[0].body
    assert format_time(request.not_before) in receiver.received[0][1].decode()


def test_requester_learns_at_once_that_a_rollback_was_superseded(world):
    set_notification_preferences(events=[], pace="daily", by=world.priya)
    world.deployed(), world.deployed()
    rollback = roll_back(world.staging, reason="Errors.", by=world.priya)
    fix = world.deployed()
    reevaluate(rollback.number, by=get_system_user())
    queue_and_send()
    [message] = (row for row in mail.outbox if row.to == [world.priya.email])
    assert f"{fix.label} has superseded this rollback" in message.body
    assert "/environments/staging/?rollback=default" in message.body
