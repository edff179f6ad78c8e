"""End a subscription and describe its destination."""

from django.utils import timezone

from audit.recording.data_subjects import PersonalText
from audit.recording.record import record
from catalog.models import User
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.registry import get_channels


def terminate_subscription(subscription: Subscription, *, reason: str, by: User) -> None:
    """End a locked subscription and cancel its queued messages, in the caller's transaction."""
    now = timezone.now()
    subscription.ended_at, subscription.ended_because = now, reason
    subscription.save(update_fields=["ended_at", "ended_because"])
    Delivery.objects.filter(subscription=subscription, state=DeliveryState.WAITING).update(
        state=DeliveryState.SKIPPED, done_at=now, answer=reason
    )
    record(
        NotificationEvent.ENDED,
        subject=subscription,
        by=by,
        private={"place": describe_destination(subscription), "why": reason[:500]},
    )
    if channel := get_channels().get(subscription.channel):
        channel.on_subscription_ended(subscription)


def describe_destination(subscription: Subscription) -> PersonalText:
    """Describe the destination, marked as the owner's personal data."""
    channel = get_channels().get(subscription.channel)
    destination = channel.describe_destination(subscription) if channel else subscription.channel
    return PersonalText(destination, subscription.owner.pseudonym)
