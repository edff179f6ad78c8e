"""Send a subscription's due messages under a lease, recording each outcome.

The deliveries in a digest are recorded before it is sent, so that a retry sends the same message
with the same ID.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Final

import structlog
from django.conf import settings
from django.db import transaction
from django.db.models import QuerySet
from django.utils import timezone
from django.utils.module_loading import import_string

from audit.models import Event
from catalog.models import the_portal
from common.leases import Lease, LeaseLost, unique_holder
from common.retries import backoff, jitter
from integrations.calling import Away, Gone, Refused
from integrations.notifications.audience import Audience
from integrations.notifications.channel import Channel
from integrations.notifications.channels.email import MailServerAway
from integrations.notifications.ending import end
from integrations.notifications.message import Message, page
from integrations.notifications.models import Delivery, DeliveryState, Pace, Subscription
from integrations.notifications.occasions import occasions_of
from integrations.notifications.pausing import check_destination
from integrations.notifications.registry import known_channels, known_kinds

LEASE: Final = timedelta(seconds=90)
"""Longer than any single request."""
ROUNDS: Final = 200
"""Limits one lease, so that other subscriptions get a turn."""
MOST_JOINED: Final = 200
"""The most deliveries in one digest."""
MOST_ALONE: Final = 5
"""Up to this many messages per ``RATE_WINDOW`` are sent separately; more form a digest."""
WINDOW: Final = timedelta(minutes=10)
PAUSES: Final = (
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
PATIENCE: Final = timedelta(days=4)
LONGEST_PAUSE: Final = 300.0
"""The longest backoff for an unresponsive destination."""
BACK_AGAIN: Final = 3
"""After this many consecutive failures, a success triggers an immediate retry of the queue."""
TEST: Final = "test"

log = structlog.get_logger(__name__)


def serve(subscription_id: int, *, worker: str) -> bool:
    """Send due messages unless another worker is doing so. Return whether any was attempted.

    Raises:
        MailServerUnavailable: the caller should pause all email.
        DatabaseError: the database is unavailable; the lease expires automatically.
    """
    claimed = claim(subscription_id, worker=worker)
    if claimed is None:
        return False
    sender, attempted = Turn(claimed), False
    try:
        for _ in range(ROUNDS):
            if not sender.step():
                break
            attempted = True
        sender.release()
    except LeaseLost:
        log.warning("notification_lease_lost", subscription=subscription_id)
    except MailServerAway:
        sender.release()
        raise
    return attempted


@transaction.atomic(durable=True)
def claim(subscription_id: int, *, worker: str) -> Subscription | None:
    """Acquire the lease. Return None if another worker holds it or nothing is due."""
    due = Subscription.objects.due(timezone.now()).select_for_update(skip_locked=True, of=("self",))
    claimed = due.filter(pk=subscription_id).select_related("owner").first()
    if claimed is None:
        return None
    Lease(claimed, LEASE).acquire(unique_holder(worker))
    return claimed


class Turn:
    """Sends messages for one leased subscription, with no transaction open during a send."""

    def __init__(self, subscription: Subscription) -> None:
        self._to = subscription
        self._lease = Lease(subscription, LEASE)

    def step(self) -> bool:
        """Send one message. Return False if there is nothing to send now.

        Raises:
            LeaseLost: another worker took over the subscription.
            MailServerUnavailable: no email can be sent now.
        """
        self._renew()
        channel = known_channels().get(self._to.channel)
        if channel is None or self._to.ended_at or self._is_paused():
            return False
        if not check_destination(self._to):
            return False
        deliveries = self._choose(channel)
        if not deliveries:
            return False
        messages = self._compose(deliveries)
        if not messages:
            return True  # none of the messages was still relevant
        self._try(
            channel,
            messages,
            [delivery for delivery in deliveries if delivery.state == DeliveryState.WAITING],
        )
        return True

    def _try(self, channel: Channel, messages: list[Message], pending: Sequence[Delivery]) -> None:
        try:
            response = _leave(channel, self._to, messages, pending[0].together)
        except MailServerAway as error:
            self._write(trouble=error.sentence)
            raise
        except Away as error:
            self._later(pending, error)
        except Refused as rejection:
            self._end(pending, DeliveryState.GIVEN_UP, rejection.sentence)
            self._write(trouble=rejection.sentence)
        except Gone as gone:
            self._gone(gone)
        else:
            self._sent(pending, response)

    def release(self) -> None:
        """Release the lease."""
        self._lease.release()

    def _choose(self, channel: Channel) -> list[Delivery]:
        """Select the deliveries for the next message. They stay grouped on retries."""
        now = timezone.now()
        due = self._waiting().filter(due_at__lte=now).order_by("pk")
        started = due.exclude(together="").first()
        if started:
            return list(due.filter(together=started.together))
        candidates = list(due[:MOST_JOINED])
        if not candidates:
            return []
        urgent = next((delivery for delivery in candidates if _is_urgent(delivery)), None)
        if urgent or not channel.joins:
            return self._keep_together([urgent or candidates[0]])
        return self._list(candidates)

    def _list(self, candidates: list[Delivery]) -> list[Delivery]:
        """Return one delivery, a digest of all, or none while the rate limit applies."""
        if self._to.pace != Pace.AT_ONCE:
            return self._keep_together(candidates)
        recent = self._sent_since(timezone.now() - WINDOW)
        if len(recent) + len(candidates) <= MOST_ALONE:
            return self._keep_together(candidates[:1])
        if len(recent) < MOST_ALONE:
            return self._keep_together(candidates)
        urgent = [name for name, kind in known_kinds().items() if kind.is_urgent]
        later = self._waiting().filter(due_at__lte=timezone.now()).exclude(kind__in=[*urgent, TEST])
        later.update(due_at=min(recent) + WINDOW)
        return []

    def _keep_together(self, deliveries: list[Delivery]) -> list[Delivery]:
        first = deliveries[0].message_id
        group_id = first if len(deliveries) == 1 else f"list.{first}"[:80]
        Delivery.objects.filter(pk__in=[delivery.pk for delivery in deliveries]).update(
            together=group_id
        )
        for delivery in deliveries:
            delivery.together = group_id
        return deliveries

    def _sent_since(self, since: datetime) -> list[datetime]:
        """Return the send time of each recent message, counting a digest once."""
        sent = self._to.deliveries.filter(state=DeliveryState.SENT, done_at__gt=since)
        pairs = sent.order_by().values_list("together", "done_at").distinct()[: 10 * MOST_ALONE]
        return [at for at in dict(pairs).values() if at is not None]

    def _compose(self, deliveries: Sequence[Delivery]) -> list[Message]:
        """Build the messages that are still relevant, and mark the other deliveries as skipped."""
        events = Event.objects.filter(
            pk__in=[delivery.event_id for delivery in deliveries if delivery.event_id]
        )
        contexts = {context.event.pk: context for context in occasions_of(events)}
        audience = Audience([self._to], contexts.values())
        messages = []
        for delivery in deliveries:
            if delivery.kind == TEST:
                messages.append(test_message(delivery))
                continue
            context, kind = contexts.get(delivery.event_id or 0), known_kinds().get(delivery.kind)
            user_id = self._to.owner_id if self._to.only_mine else None
            if context is None or kind is None:
                self._end(
                    [delivery],
                    DeliveryState.GIVEN_UP,
                    "This Gatehouse version does not support this notification type.",
                )
            elif not audience.may_receive(self._to, context):
                self._end(
                    [delivery],
                    DeliveryState.NOT_NEEDED,
                    "The recipient no longer has access to the project.",
                )
            elif not kind.still_holds(context, user_id):
                self._end(
                    [delivery], DeliveryState.NOT_NEEDED, "The message was no longer relevant."
                )
            else:
                messages.append(kind.compose(context, delivery.message_id))
        return messages

    def _sent(self, deliveries: Sequence[Delivery], response: str) -> None:
        was_down = self._to.failures >= BACK_AGAIN
        self._end(deliveries, DeliveryState.SENT, response)
        self._write(failures=0, trouble="", not_before=None, confirmed_at=timezone.now())
        if was_down:
            self._waiting().filter(tries__gt=0).update(due_at=timezone.now())

    def _later(self, deliveries: Sequence[Delivery], error: Away) -> None:
        now, tries = timezone.now(), deliveries[0].tries + 1
        if tries > len(PAUSES):
            self._end(deliveries, DeliveryState.GIVEN_UP, error.sentence)
        else:
            delay = jitter(PAUSES[tries - 1].total_seconds())
            self._rows(deliveries).update(
                tries=tries,
                answer=error.sentence,
                due_at=now + timedelta(seconds=max(delay, error.wait or 0)),
            )
        self._waiting().filter(created_at__lt=now - PATIENCE).update(
            state=DeliveryState.GIVEN_UP, done_at=now, answer=error.sentence
        )
        failures = self._to.failures + 1
        delay = jitter(backoff(failures, initial=2, maximum=LONGEST_PAUSE))
        seconds = delay if error.wait is None else error.wait
        self._write(
            failures=failures,
            trouble=error.sentence,
            not_before=now + timedelta(seconds=seconds),
        )
        log.warning("notification_waits", subscription=self._to.pk, failures=failures)

    def _gone(self, error: Gone) -> None:
        with transaction.atomic(durable=True):
            locked = self._lease.lock()
            reason = f"The destination no longer exists. {error.sentence}"
            end(locked, why=reason, by=the_portal())

    def _end(self, deliveries: Sequence[Delivery], state: DeliveryState, response: str) -> None:
        changes: dict[str, Any] = {"state": state, "done_at": timezone.now(), "answer": response}
        if state == DeliveryState.NOT_NEEDED:
            changes["once"] = ""  # notify again if the condition recurs
        if state in {DeliveryState.SENT, DeliveryState.GIVEN_UP}:
            changes["tries"] = deliveries[0].tries + 1
        self._rows(deliveries).update(**changes)
        for delivery in deliveries:
            delivery.state = state

    def _waiting(self) -> QuerySet[Delivery]:
        return self._to.deliveries.filter(state=DeliveryState.WAITING)

    def _rows(self, deliveries: Sequence[Delivery]) -> QuerySet[Delivery]:
        return Delivery.objects.filter(pk__in=[delivery.pk for delivery in deliveries])

    def _is_paused(self) -> bool:
        return self._to.not_before is not None and self._to.not_before > timezone.now()

    def _renew(self) -> None:
        """Renew the lease and reload the subscription."""
        self._lease.renew()
        self._to = Subscription.objects.select_related("owner").get(pk=self._to.pk)

    def _write(self, **changes: Any) -> None:
        self._lease.update(**changes)
        for name, value in changes.items():
            setattr(self._to, name, value)


def test_message(delivery: Delivery) -> Message:
    """Build the test message."""
    return Message(
        id=delivery.message_id,
        kind=TEST,
        title="Test message from Gatehouse",
        text="Notifications to this destination are working.",
        url=page("/"),
        at=delivery.created_at,
        action="Open Gatehouse",
        machine={"subject": "subscription", "verb": "tested", "content": {}},
    )


def _is_urgent(delivery: Delivery) -> bool:
    kind = known_kinds().get(delivery.kind)
    return delivery.kind == TEST or (kind is not None and kind.is_urgent)


def _leave(
    channel: Channel, subscription: Subscription, messages: Sequence[Message], joined_id: str
) -> str:
    """Send the messages, or pass them to the demo's local mailbox."""
    if settings.MESSAGES_STAY_IN:
        store_locally = import_string(settings.MESSAGES_STAY_IN)
        return str(store_locally(channel, subscription, messages))
    return channel.send(subscription, messages, joined_id=joined_id)
