"""Messages that did not arrive."""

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
    given_up = Delivery.objects.filter(state=DeliveryState.GIVEN_UP, created_at__gte=since)
    answers = given_up.order_by().values("answer").annotate(count=Count("pk")).order_by("-count")
    found = list(answers[:MOST])
    failing = [*_paused(), *_failing()]
    yield from failing
    if not found and not failing:
        sentence = "No receiver fails, and nothing was given up in the last day."
        yield Part(name="Notifications", how=How.GOOD, sentence=sentence)
    for each in found:
        yield Part(
            name="Given up in the last day",
            how=How.BAD,
            sentence=f"{each['count']} with this: {each['answer'] or 'Nobody answered.'}",
            next_step="Put the receiver right; whoever subscribed can send them again.",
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
    """Yield the receivers that are still tried; people's own mail as one, since it has one server."""
    waiting = Delivery.objects.filter(state=DeliveryState.WAITING).values("subscription")
    failing = Subscription.objects.standing().filter(failures__gt=0, pk__in=waiting)
    if personal := failing.filter(only_mine=True).first():
        next_step = "Check the mail server and its settings. What waits is sent by itself."
        yield Part(name="E-mail", how=How.BAD, sentence=personal.trouble, next_step=next_step)
    for each in failing.filter(only_mine=False)[:MOST]:
        yield Part(
            name=f"Subscription {each.pk} ({each.channel})",
            how=How.BAD,
            sentence=each.trouble,
            next_step="Put the receiver right, and send a test. What waits is sent by itself.",
            url=reverse("notifications:subscription", args=[each.pk]),
        )


GROUP: Final = Group(title="Messages and webhooks", position=60, parts=_parts)
