"""End a subscription and describe its destination."""

from django.utils import timezone

from audit.personal import Personal
from audit.record import record
from catalog.models import User
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.registry import known_channels


def end(subscription: Subscription, *, why: str, by: User) -> None:
    """End a locked subscription and cancel its queued messages, in the caller's transaction."""
    now = timezone.now()
    subscription.ended_at, subscription.ended_because = now, why
    subscription.save(update_fields=["ended_at", "ended_because"])
    Delivery.objects.filter(subscription=subscription, state=DeliveryState.WAITING).update(
        state=DeliveryState.NOT_NEEDED, done_at=now, answer=why
    )
    record(
        NotificationEvent.ENDED,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription), "why": why[:500]},
    )
    if channel := known_channels().get(subscription.channel):
        channel.ended(subscription)


def place_of(subscription: Subscription) -> Personal:
    """Describe the destination, marked as the owner's personal data."""
    channel = known_channels().get(subscription.channel)
    destination = channel.place(subscription) if channel else subscription.channel
    return Personal(destination, subscription.owner.pseudonym)
