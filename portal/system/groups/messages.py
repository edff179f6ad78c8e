"""Status of notification delivery."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.db.models import Count
from django.urls import reverse
from django.utils import timezone

from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.pausing import PAUSED_MESSAGE
from portal.system.part import Group, How, Part

LATELY: Final = timedelta(days=1)
MOST: Final = 20


def _parts() -> Iterator[Part]:
    since = timezone.now() - LATELY
    undelivered = Delivery.objects.filter(state=DeliveryState.GIVEN_UP, created_at__gte=since)
    counts = undelivered.order_by().values("answer").annotate(count=Count("pk")).order_by("-count")
    failures = list(counts[:MOST])
    failing = [*_paused(), *_failing()]
    yield from failing
    if not failures and not failing:
        message = "No failing recipients, and no undelivered notifications in the last 24 hours."
        yield Part(name="Notifications", how=How.GOOD, sentence=message)
    for failure in failures:
        yield Part(
            name="Undelivered in the last 24 hours",
            how=How.BAD,
            sentence=f"{failure['count']} failed: {failure['answer'] or 'No response.'}",
            next_step=(
                "Fix the receiving endpoint. The subscription's owner can then resend the "
                "notifications."
            ),
        )


def _paused() -> Iterator[Part]:
    for subscription in Subscription.objects.standing().exclude(paused_at=None)[:MOST]:
        yield Part(
            name=f"Subscription {subscription.pk} ({subscription.channel})",
            how=How.BAD,
            sentence=PAUSED_MESSAGE,
            url=reverse("notifications:subscription", args=[subscription.pk]),
        )


def _failing() -> Iterator[Part]:
    """Yield recipients that are being retried. Personal email uses one server, so it is one row."""
    waiting = Delivery.objects.filter(state=DeliveryState.WAITING).values("subscription")
    failing = Subscription.objects.standing().filter(failures__gt=0, pk__in=waiting)
    if personal := failing.filter(only_mine=True).first():
        next_step = (
            "Check the mail server and its settings. Pending messages are retried automatically."
        )
        yield Part(name="Email", how=How.BAD, sentence=personal.trouble, next_step=next_step)
    for subscription in failing.filter(only_mine=False)[:MOST]:
        yield Part(
            name=f"Subscription {subscription.pk} ({subscription.channel})",
            how=How.BAD,
            sentence=subscription.trouble,
            next_step=(
                "Fix the receiving endpoint and send a test. Pending messages are retried "
                "automatically."
            ),
            url=reverse("notifications:subscription", args=[subscription.pk]),
        )


GROUP: Final = Group(title="Notifications and webhooks", position=60, parts=_parts)
