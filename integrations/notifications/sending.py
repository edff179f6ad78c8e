"""Send what is due to one receiver: take the lease, send a message, write down what came of it, again.

Which entries leave as one message is written down before it leaves, so that whoever repeats it sends the
same one under the same id.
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
"""Longer than any call takes."""
ROUNDS: Final = 200
"""Messages under one lease; then others have their turn."""
MOST_JOINED: Final = 200
"""Entries that one message lists."""
MOST_ALONE: Final = 5
"""So many messages within ``WINDOW`` come one by one; what is more comes as a list."""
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
"""After each try of one message; whoever still does not take it then never gets it by itself."""
PATIENCE: Final = timedelta(days=4)
LONGEST_PAUSE: Final = 300.0
"""Seconds for which a receiver that does not answer is left alone."""
BACK_AGAIN: Final = 3
"""After so many failures in a row an answer means that it is back, and what waits leaves at once."""
TEST: Final = "test"

log = structlog.get_logger(__name__)


def serve(subscription_id: int, *, worker: str) -> bool:
    """Send what is due, unless somebody else does; return whether anything was tried.

    Raises:
        MailServerAway: no mail leaves now; whoever goes round leaves all of it for a while.
        DatabaseError: the database does not answer; the lease runs out by itself.
    """
    claimed = claim(subscription_id, worker=worker)
    if claimed is None:
        return False
    turn, tried = Turn(claimed), False
    try:
        for _ in range(ROUNDS):
            if not turn.step():
                break
            tried = True
        turn.release()
    except LeaseLost:
        log.warning("notification_lease_lost", subscription=subscription_id)
    except MailServerAway:
        turn.release()
        raise
    return tried


@transaction.atomic(durable=True)
def claim(subscription_id: int, *, worker: str) -> Subscription | None:
    """Take the lease; None when another holds it or nothing is due."""
    due = Subscription.objects.due(timezone.now()).select_for_update(skip_locked=True, of=("self",))
    claimed = due.filter(pk=subscription_id).select_related("owner").first()
    if claimed is None:
        return None
    Lease(claimed, LEASE).acquire(unique_holder(worker))
    return claimed


class Turn:
    """One sender's time with one receiver. No transaction is open while anything is sent."""

    def __init__(self, subscription: Subscription) -> None:
        self._to = subscription
        self._lease = Lease(subscription, LEASE)

    def step(self) -> bool:
        """Send one message; False when there is nothing to do now.

        Raises:
            LeaseLost: another one sends to it.
            MailServerAway: no mail leaves now.
        """
        self._renew()
        channel = known_channels().get(self._to.channel)
        if channel is None or self._to.ended_at or self._is_paused():
            return False
        if not check_destination(self._to):
            return False
        chosen = self._choose(channel)
        if not chosen:
            return False
        messages = self._compose(chosen)
        if not messages:
            return True  # nothing of it was true any more
        self._try(
            channel, messages, [each for each in chosen if each.state == DeliveryState.WAITING]
        )
        return True

    def _try(self, channel: Channel, messages: list[Message], here: Sequence[Delivery]) -> None:
        try:
            said = _leave(channel, self._to, messages, here[0].together)
        except MailServerAway as trouble:
            self._write(trouble=trouble.sentence)
            raise
        except Away as trouble:
            self._later(here, trouble)
        except Refused as refusal:
            self._end(here, DeliveryState.GIVEN_UP, refusal.sentence)
            self._write(trouble=refusal.sentence)
        except Gone as gone:
            self._gone(gone)
        else:
            self._sent(here, said)

    def release(self) -> None:
        """Give the lease back."""
        self._lease.release()

    # ── which ────────────────────────────────────────────────────────────────────────────────────

    def _choose(self, channel: Channel) -> list[Delivery]:
        """Return the entries of the next message, which from now on stay together."""
        now = timezone.now()
        due = self._waiting().filter(due_at__lte=now).order_by("pk")
        begun = due.exclude(together="").first()
        if begun:
            return list(due.filter(together=begun.together))
        first = list(due[:MOST_JOINED])
        if not first:
            return []
        urgent = next((each for each in first if _is_urgent(each)), None)
        if urgent or not channel.joins:
            return self._keep_together([urgent or first[0]])
        return self._list(first)

    def _list(self, first: list[Delivery]) -> list[Delivery]:
        """Return one of them, all of them, or none while too many left lately."""
        if self._to.pace != Pace.AT_ONCE:
            return self._keep_together(first)
        lately = self._sent_since(timezone.now() - WINDOW)
        if len(lately) + len(first) <= MOST_ALONE:
            return self._keep_together(first[:1])
        if len(lately) < MOST_ALONE:
            return self._keep_together(first)
        urgent = [name for name, kind in known_kinds().items() if kind.is_urgent]
        later = self._waiting().filter(due_at__lte=timezone.now()).exclude(kind__in=[*urgent, TEST])
        later.update(due_at=min(lately) + WINDOW)
        return []

    def _keep_together(self, chosen: list[Delivery]) -> list[Delivery]:
        first = chosen[0].message_id
        together = first if len(chosen) == 1 else f"list.{first}"[:80]
        Delivery.objects.filter(pk__in=[each.pk for each in chosen]).update(together=together)
        for each in chosen:
            each.together = together
        return chosen

    def _sent_since(self, moment: datetime) -> list[datetime]:
        """Return when messages left lately, each once."""
        sent = self._to.deliveries.filter(state=DeliveryState.SENT, done_at__gt=moment)
        pairs = sent.order_by().values_list("together", "done_at").distinct()[: 10 * MOST_ALONE]
        return [at for at in dict(pairs).values() if at is not None]

    # ── what ─────────────────────────────────────────────────────────────────────────────────────

    def _compose(self, chosen: Sequence[Delivery]) -> list[Message]:
        """Return the messages that are still true; the others need no sending."""
        events = Event.objects.filter(pk__in=[each.event_id for each in chosen if each.event_id])
        occasions = {each.event.pk: each for each in occasions_of(events)}
        audience = Audience([self._to], occasions.values())
        messages = []
        for each in chosen:
            if each.kind == TEST:
                messages.append(test_message(each))
                continue
            occasion, kind = occasions.get(each.event_id or 0), known_kinds().get(each.kind)
            person = self._to.owner_id if self._to.only_mine else None
            if occasion is None or kind is None:
                self._end([each], DeliveryState.GIVEN_UP, "This version knows no such message.")
            elif not audience.may_receive(self._to, occasion):
                self._end([each], DeliveryState.NOT_NEEDED, "The receiver may not see it any more.")
            elif not kind.still_holds(occasion, person):
                self._end([each], DeliveryState.NOT_NEEDED, "It was not true any more.")
            else:
                messages.append(kind.compose(occasion, each.message_id))
        return messages

    # ── what came of it ──────────────────────────────────────────────────────────────────────────

    def _sent(self, chosen: Sequence[Delivery], said: str) -> None:
        was_away = self._to.failures >= BACK_AGAIN
        self._end(chosen, DeliveryState.SENT, said)
        self._write(failures=0, trouble="", not_before=None, confirmed_at=timezone.now())
        if was_away:
            self._waiting().filter(tries__gt=0).update(due_at=timezone.now())

    def _later(self, chosen: Sequence[Delivery], trouble: Away) -> None:
        now, tries = timezone.now(), chosen[0].tries + 1
        if tries > len(PAUSES):
            self._end(chosen, DeliveryState.GIVEN_UP, trouble.sentence)
        else:
            pause = jitter(PAUSES[tries - 1].total_seconds())
            self._rows(chosen).update(
                tries=tries,
                answer=trouble.sentence,
                due_at=now + timedelta(seconds=max(pause, trouble.wait or 0)),
            )
        self._waiting().filter(created_at__lt=now - PATIENCE).update(
            state=DeliveryState.GIVEN_UP, done_at=now, answer=trouble.sentence
        )
        failures = self._to.failures + 1
        pause = jitter(backoff(failures, initial=2, maximum=LONGEST_PAUSE))
        seconds = pause if trouble.wait is None else trouble.wait
        self._write(
            failures=failures,
            trouble=trouble.sentence,
            not_before=now + timedelta(seconds=seconds),
        )
        log.warning("notification_waits", subscription=self._to.pk, failures=failures)

    def _gone(self, gone: Gone) -> None:
        with transaction.atomic(durable=True):
            locked = self._lease.lock()
            why = f"The receiver is gone. {gone.sentence}"
            end(locked, why=why, by=the_portal())

    def _end(self, chosen: Sequence[Delivery], state: DeliveryState, answer: str) -> None:
        changes: dict[str, Any] = {"state": state, "done_at": timezone.now(), "answer": answer}
        if state == DeliveryState.NOT_NEEDED:
            changes["once"] = ""  # when it becomes true again, it is news
        if state in {DeliveryState.SENT, DeliveryState.GIVEN_UP}:
            changes["tries"] = chosen[0].tries + 1
        self._rows(chosen).update(**changes)
        for each in chosen:
            each.state = state

    # ── the rows ─────────────────────────────────────────────────────────────────────────────────

    def _waiting(self) -> QuerySet[Delivery]:
        return self._to.deliveries.filter(state=DeliveryState.WAITING)

    def _rows(self, chosen: Sequence[Delivery]) -> QuerySet[Delivery]:
        return Delivery.objects.filter(pk__in=[each.pk for each in chosen])

    def _is_paused(self) -> bool:
        return self._to.not_before is not None and self._to.not_before > timezone.now()

    def _renew(self) -> None:
        """Keep the lease, and see what was changed since."""
        self._lease.renew()
        self._to = Subscription.objects.select_related("owner").get(pk=self._to.pk)

    def _write(self, **changes: Any) -> None:
        self._lease.update(**changes)
        for name, value in changes.items():
            setattr(self._to, name, value)


def test_message(delivery: Delivery) -> Message:
    """Return what a test sends."""
    return Message(
        id=delivery.message_id,
        kind=TEST,
        title="A test message from Gatehouse",
        text="Somebody asked for it, to see whether messages arrive here. They do.",
        url=page("/"),
        at=delivery.created_at,
        action="Open Gatehouse",
        machine={"subject": "subscription", "verb": "tested", "content": {}},
    )


def _is_urgent(delivery: Delivery) -> bool:
    kind = known_kinds().get(delivery.kind)
    return delivery.kind == TEST or (kind is not None and kind.is_urgent)


def _leave(channel: Channel, to: Subscription, messages: Sequence[Message], joined_id: str) -> str:
    """Let it leave, or let the demo keep it."""
    if settings.MESSAGES_STAY_IN:
        keep = import_string(settings.MESSAGES_STAY_IN)
        return str(keep(channel, to, messages))
    return channel.send(to, messages, joined_id=joined_id)
