"""Send a subscription's due messages under a lease, recording each outcome.

The deliveries in a digest are recorded before it is sent, so that a retry sends the same message
with the same ID.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, Final

import structlog
from django.conf import settings
from django.db import transaction
from django.db.models import Q, QuerySet
from django.utils import timezone
from django.utils.module_loading import import_string

from audit.models import Event
from catalog.models import get_system_user
from catalog.zones import find_zone, localize_timestamps
from common.leases import Lease, LeaseLost, generate_holder_name
from common.mail.mailbox import goes_to_mailbox
from common.retries import backoff, jitter
from integrations.notifications.audience import NotificationAudience
from integrations.notifications.channel import Channel
from integrations.notifications.channels.email import MailServerUnavailable
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.lifecycle import terminate_subscription
from integrations.notifications.message import Message
from integrations.notifications.models import Delivery, DeliveryState, Frequency, Subscription
from integrations.notifications.pausing import check_destination
from integrations.notifications.registry import get_channels, get_notification_types
from integrations.outbound.client import EndpointGone, PermanentError, TransientError
from integrations.outbound.text import build_absolute_url

LEASE_DURATION: Final = timedelta(seconds=90)
"""Longer than any single request."""
MAX_MESSAGES_PER_LEASE: Final = 200
"""Limits one lease, so that other subscriptions get a turn."""
MAX_DIGEST_SIZE: Final = 200
"""The most deliveries in one digest."""
MAX_SEPARATE_MESSAGES: Final = 5
"""Up to this many messages per ``RATE_LIMIT_WINDOW`` are sent separately; more form a digest.

Status messages share one limit. Each type that needs action has its own.
"""
RATE_LIMIT_WINDOW: Final = timedelta(minutes=10)
RETRY_DELAYS: Final = (
    timedelta(seconds=5),
    timedelta(minutes=5),
    timedelta(minutes=30),
    timedelta(hours=2),
    timedelta(hours=5),
    timedelta(hours=10),
    timedelta(hours=14),
    timedelta(hours=20),
    timedelta(hours=24),
)
"""The delay after each failed attempt. After the last one, the delivery fails."""
MAX_DELIVERY_AGE: Final = timedelta(days=4)
MAX_BACKOFF_SECONDS: Final = 300.0
"""The longest backoff for an unresponsive destination."""
OUTAGE_THRESHOLD: Final = 3
"""After this many consecutive failures, a success triggers an immediate retry of the queue."""
TEST_MESSAGE_KIND: Final = "test"

log = structlog.get_logger(__name__)


def send_due_messages(subscription_id: int, *, worker: str) -> bool:
    """Send due messages unless another worker is doing so. Return whether any was attempted.

    Raises:
        MailServerUnavailable: the caller should pause all email.
        DatabaseError: the database is unavailable; the lease expires automatically.
    """
    claimed = claim_subscription(subscription_id, worker=worker)
    if claimed is None:
        return False
    sender, attempted = SubscriptionSender(claimed), False
    try:
        for _ in range(MAX_MESSAGES_PER_LEASE):
            if not sender.send_next():
                break
            attempted = True
        sender.release()
    except LeaseLost:
        log.warning("notification_lease_lost", subscription=subscription_id)
    except MailServerUnavailable:
        sender.release()
        raise
    return attempted


@transaction.atomic(durable=True)
def claim_subscription(subscription_id: int, *, worker: str) -> Subscription | None:
    """Acquire the lease. Return None if another worker holds it or nothing is due."""
    due = Subscription.objects.due(timezone.now()).select_for_update(skip_locked=True, of=("self",))
    claimed = due.filter(pk=subscription_id).select_related("owner").first()
    if claimed is None:
        return None
    Lease(claimed, LEASE_DURATION).acquire(generate_holder_name(worker))
    return claimed


class SubscriptionSender:
    """Sends messages for one leased subscription, with no transaction open during a send."""

    def __init__(self, subscription: Subscription) -> None:
        self._subscription = subscription
        self._lease = Lease(subscription, LEASE_DURATION)

    def send_next(self) -> bool:
        """Send one message. Return False if there is nothing to send now.

        Raises:
            LeaseLost: another worker took over the subscription.
            MailServerUnavailable: no email can be sent now.
        """
        self._renew()
        channel = get_channels().get(self._subscription.channel)
        if channel is None or self._subscription.ended_at or self._is_backing_off():
            return False
        if not check_destination(self._subscription):
            return False
        deliveries = self._select_deliveries(channel)
        if not deliveries:
            return False
        messages = self._compose(deliveries)
        if not messages:
            return True  # none of the messages was still relevant
        self._attempt_delivery(
            channel,
            messages,
            [delivery for delivery in deliveries if delivery.state == DeliveryState.WAITING],
        )
        return True

    def _attempt_delivery(
        self, channel: Channel, messages: list[Message], pending: Sequence[Delivery]
    ) -> None:
        try:
            response = _dispatch(channel, self._subscription, messages, pending[0].together)
        except MailServerUnavailable as error:
            failures = self._subscription.failures + 1
            self._update_subscription(trouble=error.message, failures=failures)
            raise
        except TransientError as error:
            self._schedule_retry(pending, error)
        except PermanentError as rejection:
            self._finish_deliveries(pending, DeliveryState.FAILED, rejection.message)
            self._update_subscription(trouble=rejection.message)
        except EndpointGone as gone:
            self._end_subscription(gone)
        else:
            self._record_success(pending, response)

    def release(self) -> None:
        self._lease.release()

    def _select_deliveries(self, channel: Channel) -> list[Delivery]:
        """Select the deliveries for the next message. They stay grouped on retries."""
        kinds = get_notification_types().values()
        actions = [kind.name for kind in kinds if kind.needs_action]
        urgent = [TEST_MESSAGE_KIND, *(kind.name for kind in kinds if kind.is_urgent)]
        due = (
            self._get_queued()
            .filter(due_at__lte=timezone.now())
            .alias(is_urgent=Q(kind__in=urgent), needs_action=Q(kind__in=actions))
            .order_by("-is_urgent", *(["-needs_action"] if channel.supports_digests else []), "pk")
        )
        if grouped := due.exclude(together="").order_by("pk").first():
            return list(due.filter(together=grouped.together))
        due = due.filter(together="")
        while first := due.first():
            if first.kind in urgent or not channel.supports_digests:
                return self._group([first])
            if self._subscription.pace != Frequency.IMMEDIATE:
                return self._group(list(due[:MAX_DIGEST_SIZE]))
            same_limit = Q(kind=first.kind) if first.kind in actions else ~Q(kind__in=actions)
            if selected := self._apply_rate_limit(due.exclude(kind__in=urgent), same_limit):
                return self._group(selected)
        return []

    def _apply_rate_limit(self, due: QuerySet[Delivery], kinds: Q) -> list[Delivery]:
        """Return one delivery of these kinds or a digest of all, or postpone them and return none."""
        candidates = list(due.filter(kinds)[:MAX_DIGEST_SIZE])
        recent = self._get_send_times(kinds, timezone.now() - RATE_LIMIT_WINDOW)
        if len(recent) + len(candidates) <= MAX_SEPARATE_MESSAGES:
            return candidates[:1]
        if len(recent) < MAX_SEPARATE_MESSAGES:
            return candidates
        due.filter(kinds).order_by().update(due_at=min(recent) + RATE_LIMIT_WINDOW)
        return []

    def _group(self, deliveries: list[Delivery]) -> list[Delivery]:
        first = deliveries[0].message_id
        group_id = first if len(deliveries) == 1 else f"list.{first}"[:80]
        Delivery.objects.filter(pk__in=[delivery.pk for delivery in deliveries]).update(
            together=group_id
        )
        for delivery in deliveries:
            delivery.together = group_id
        return deliveries

    def _get_send_times(self, kinds: Q, since: datetime) -> list[datetime]:
        """Return the send time of each recent message, counting a digest once."""
        sent = self._subscription.deliveries.filter(
            kinds, state=DeliveryState.SENT, done_at__gt=since
        )
        pairs = (
            sent.order_by()
            .values_list("together", "done_at")
            .distinct()[: 10 * MAX_SEPARATE_MESSAGES]
        )
        return [at for at in dict(pairs).values() if at is not None]

    def _compose(self, deliveries: Sequence[Delivery]) -> list[Message]:
        """Build the messages that are still relevant, and mark the other deliveries as skipped."""
        events = Event.objects.filter(
            pk__in=[delivery.event_id for delivery in deliveries if delivery.event_id]
        )
        contexts = {context.event.pk: context for context in load_event_contexts(events)}
        audience = NotificationAudience([self._subscription], contexts.values())
        messages = []
        for delivery in deliveries:
            if delivery.kind == TEST_MESSAGE_KIND:
                messages.append(build_test_message(delivery))
                continue
            context, kind = (
                contexts.get(delivery.event_id or 0),
                get_notification_types().get(delivery.kind),
            )
            user_id = self._subscription.owner_id if self._subscription.only_mine else None
            if context is None or kind is None:
                self._finish_deliveries(
                    [delivery],
                    DeliveryState.FAILED,
                    "This Gatehouse version does not support this notification type.",
                )
            elif not audience.may_receive(self._subscription, context):
                self._finish_deliveries(
                    [delivery],
                    DeliveryState.SKIPPED,
                    "The recipient no longer has access to the project.",
                )
            elif not kind.is_still_relevant(context, user_id):
                self._finish_deliveries(
                    [delivery], DeliveryState.SKIPPED, "The message was no longer relevant."
                )
            else:
                message = _localize(kind.compose(context, delivery.message_id), self._subscription)
                messages.append(replace(message, needs_action=kind.needs_action))
        return messages

    def _record_success(self, deliveries: Sequence[Delivery], response: str) -> None:
        was_down = self._subscription.failures >= OUTAGE_THRESHOLD
        self._finish_deliveries(deliveries, DeliveryState.SENT, response)
        self._update_subscription(
            failures=0, trouble="", not_before=None, confirmed_at=timezone.now()
        )
        if was_down:
            self._get_queued().filter(tries__gt=0).update(due_at=timezone.now())

    def _schedule_retry(self, deliveries: Sequence[Delivery], error: TransientError) -> None:
        now, tries = timezone.now(), deliveries[0].tries + 1
        if tries > len(RETRY_DELAYS):
            self._finish_deliveries(deliveries, DeliveryState.FAILED, error.message)
        else:
            delay = jitter(RETRY_DELAYS[tries - 1].total_seconds())
            self._as_queryset(deliveries).update(
                tries=tries,
                answer=error.message,
                due_at=now + timedelta(seconds=max(delay, error.retry_after or 0)),
            )
        self._get_queued().filter(created_at__lt=now - MAX_DELIVERY_AGE).update(
            state=DeliveryState.FAILED, done_at=now, answer=error.message
        )
        failures = self._subscription.failures + 1
        delay = jitter(backoff(failures, initial=2, maximum=MAX_BACKOFF_SECONDS))
        seconds = delay if error.retry_after is None else error.retry_after
        self._update_subscription(
            failures=failures,
            trouble=error.message,
            not_before=now + timedelta(seconds=seconds),
        )
        log.warning("notification_waits", subscription=self._subscription.pk, failures=failures)

    def _end_subscription(self, error: EndpointGone) -> None:
        with transaction.atomic(durable=True):
            locked = self._lease.lock()
            reason = f"The destination no longer exists. {error.message}"
            terminate_subscription(locked, reason=reason, by=get_system_user())

    def _finish_deliveries(
        self, deliveries: Sequence[Delivery], state: DeliveryState, response: str
    ) -> None:
        changes: dict[str, Any] = {"state": state, "done_at": timezone.now(), "answer": response}
        if state == DeliveryState.SKIPPED:
            changes["once"] = ""  # notify again if the condition recurs
        if state in {DeliveryState.SENT, DeliveryState.FAILED}:
            changes["tries"] = deliveries[0].tries + 1
        self._as_queryset(deliveries).update(**changes)
        for delivery in deliveries:
            delivery.state = state

    def _get_queued(self) -> QuerySet[Delivery]:
        return self._subscription.deliveries.filter(state=DeliveryState.WAITING)

    def _as_queryset(self, deliveries: Sequence[Delivery]) -> QuerySet[Delivery]:
        return Delivery.objects.filter(pk__in=[delivery.pk for delivery in deliveries])

    def _is_backing_off(self) -> bool:
        return (
            self._subscription.not_before is not None
            and self._subscription.not_before > timezone.now()
        )

    def _renew(self) -> None:
        """Renew the lease and reload the subscription."""
        self._lease.renew()
        self._subscription = Subscription.objects.select_related("owner").get(
            pk=self._subscription.pk
        )

    def _update_subscription(self, **changes: Any) -> None:
        self._lease.update(**changes)
        for name, value in changes.items():
            setattr(self._subscription, name, value)


def build_test_message(delivery: Delivery) -> Message:
    return Message(
        id=delivery.message_id,
        kind=TEST_MESSAGE_KIND,
        title="Test message from Gatehouse",
        text="Notifications to this destination are working.",
        url=build_absolute_url("/"),
        at=delivery.created_at,
        action="Open Gatehouse",
        payload={"subject": "subscription", "verb": "tested", "content": {}},
    )


def _localize(message: Message, subscription: Subscription) -> Message:
    """Format timestamps in the recipient's time zone, or in UTC for a shared destination."""
    zone = find_zone(subscription.owner.time_zone) if subscription.is_own_mail else None
    with timezone.override(zone or UTC):
        return replace(
            message,
            title=localize_timestamps(message.title),
            text=localize_timestamps(message.text),
            facts=tuple((label, localize_timestamps(value)) for label, value in message.facts),
        )


def _dispatch(
    channel: Channel, subscription: Subscription, messages: Sequence[Message], joined_id: str
) -> str:
    """Send the messages, or pass them to the demo's local mailbox."""
    if settings.MESSAGES_STAY_IN and (
        channel.name != "email" or goes_to_mailbox(subscription.address or subscription.owner.email)
    ):
        store_locally = import_string(settings.MESSAGES_STAY_IN)
        return str(store_locally(channel, subscription, messages))
    return channel.send(subscription, messages, joined_id=joined_id)
