"""Status of notification delivery."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db.models import Count
from django.urls import reverse
from django.utils import timezone

from common.mail.backend import get_connection_error
from common.mail.mailbox import goes_to_mailbox
from integrations.notifications.models import Delivery, DeliveryState, Subscription
from integrations.notifications.pausing import PAUSED_MESSAGE
from portal.system.component import Component, ComponentGroup, ComponentStatus

FAILURE_LOOKBACK_PERIOD: Final = timedelta(days=1)
MAX_ROWS: Final = 20


def _check_notifications() -> Iterator[Component]:
    since = timezone.now() - FAILURE_LOOKBACK_PERIOD
    undelivered = Delivery.objects.filter(state=DeliveryState.FAILED, created_at__gte=since)
    counts = undelivered.order_by().values("answer").annotate(count=Count("pk")).order_by("-count")
    failures = list(counts[:MAX_ROWS])
    failing = [*_find_paused(), *_find_failing()]
    yield from failing
    yield from _check_email_settings()
    if not failures and not failing:
        message = "No failing recipients, and no undelivered notifications in the last 24 hours."
        yield Component(name="Notifications", status=ComponentStatus.GOOD, message=message)
    for failure in failures:
        yield Component(
            name="Undelivered in the last 24 hours",
            status=ComponentStatus.BAD,
            message=f"{failure['count']} failed: {failure['answer'] or 'No response.'}",
            next_step=(
                "Fix the receiving endpoint. The subscription's owner can then resend the "
                "notifications."
            ),
        )


def _check_email_settings() -> Iterator[Component]:
    """Warn before the first message fails. A local mail server can work with the defaults."""
    if goes_to_mailbox() or not settings.DEFAULT_FROM_EMAIL.endswith("@localhost"):
        return
    sent = Delivery.objects.filter(state=DeliveryState.SENT, subscription__channel="email")
    if not sent.exists():
        missing = "mail server" if settings.MAIL_SERVER["host"] == "localhost" else "sender address"
        yield Component(
            name="Email settings",
            status=ComponentStatus.NOTICE,
            message=f"No {missing} is configured, so approvers may not be notified.",
            next_step="Set EMAIL_HOST and DEFAULT_FROM_EMAIL.",
        )


def _find_paused() -> Iterator[Component]:
    for subscription in Subscription.objects.active().exclude(paused_at=None)[:MAX_ROWS]:
        yield Component(
            name=f"Subscription {subscription.pk} ({subscription.channel})",
            status=ComponentStatus.BAD,
            message=PAUSED_MESSAGE,
            url=reverse("notifications:subscription", args=[subscription.pk]),
        )


def _find_failing() -> Iterator[Component]:
    """Yield recipients that are being retried. Personal email uses one server, so it is one row."""
    waiting = Delivery.objects.filter(state=DeliveryState.WAITING).values("subscription")
    failing = Subscription.objects.active().filter(failures__gt=0, pk__in=waiting)
    personal = failing.filter(only_mine=True).first()
    # Invitations and password resets have no subscription.
    if error := personal.trouble if personal else get_connection_error():
        next_step = (
            "Check the mail server and its settings. Pending notifications are retried automatically. "
            "Send invitations again."
        )
        yield Component(
            name="Email", status=ComponentStatus.BAD, message=error, next_step=next_step
        )
    for subscription in failing.filter(only_mine=False)[:MAX_ROWS]:
        yield Component(
            name=f"Subscription {subscription.pk} ({subscription.channel})",
            status=ComponentStatus.BAD,
            message=subscription.trouble,
            next_step=(
                "Fix the receiving endpoint and send a test. Pending messages are retried "
                "automatically."
            ),
            url=reverse("notifications:subscription", args=[subscription.pk]),
        )


GROUP: Final = ComponentGroup(
    title="Notifications and webhooks", position=60, check=_check_notifications
)
