"""Deliver pending entries to a destination: acquire the lease, send batches and advance the cursor.

The cursor advances only after an acknowledgment. After a crash, the next streamer sends the same
batch with the same IDs, so delivery is at least once.
"""

from datetime import timedelta
from typing import Any, Final

import structlog
from django.db import transaction
from django.utils import timezone

from audit.audit_events import StreamEvent
from audit.models import Event
from audit.record import record
from audit.streaming.batches import batch_of, enclosed, end_of_batch, present_log
from audit.streaming.errors import NotDelivered, RecordsRefused
from audit.streaming.models import DeadLetter, Destination, DestinationKind
from audit.streaming.records import Batch, test_record
from audit.streaming.transports.file import JsonLines
from audit.streaming.transports.port import Transport
from audit.streaming.transports.syslog import SyslogOverTls
from audit.streaming.transports.webhook import Webhook
from audit.the_log import the_watcher
from common.leases import Lease, LeaseLost, unique_holder
from common.retries import backoff, jitter

LEASE: Final = timedelta(seconds=90)
"""Longer than the connect, write and read timeouts of one batch."""
ROUNDS: Final = 50
"""Limited so that other destinations get a turn."""
FIRST_PAUSE: Final = 2.0
LONGEST_PAUSE: Final = 300.0
"""The backoff doubles up to this limit. Jitter reduces it by up to half."""
TRIES: Final = 3
"""Attempts before a rejected record is stored as undelivered."""
MOST_REFUSED_IN_ROW: Final = 20
"""This many consecutive rejections indicate a configuration problem."""
STANDS_STILL: Final = (
    "the destination rejected {count} entries in a row, which indicates a configuration problem"
)

TRANSPORTS: Final[dict[str, Transport]] = {
    DestinationKind.WEBHOOK: Webhook(),
    DestinationKind.SYSLOG: SyslogOverTls(),
    DestinationKind.FILE: JsonLines(),
}

log = structlog.get_logger(__name__)


def serve(destination_id: int, *, worker: str) -> bool:
    """Send pending entries to a destination and return whether anything was attempted.

    Args:
        destination_id: The destination's primary key.
        worker: The name of the lease holder.

    Raises:
        DatabaseError: The database is unavailable. The lease expires automatically.
    """
    claimed = claim(destination_id, worker=worker)
    if claimed is None:
        return False
    session = Turn(claimed)
    attempted = False
    try:
        for _ in range(ROUNDS):
            if not session.step():
                break
            attempted = True
        session.release()
    except LeaseLost:
        log.warning("stream_lease_lost", destination=destination_id)
    return attempted


@transaction.atomic(durable=True)
def claim(destination_id: int, *, worker: str) -> Destination | None:
    """Lease and return a destination, or return None if it is already leased or not due."""
    due = Destination.objects.due(timezone.now()).select_for_update(skip_locked=True)
    claimed = due.filter(pk=destination_id).first()
    if claimed is None:
        return None
    Lease(claimed, LEASE).acquire(unique_holder(worker))
    return claimed


class Turn:
    """Delivers to one destination under a lease. No transaction is open while sending."""

    def __init__(self, destination: Destination) -> None:
        self._lease = Lease(destination, LEASE)
        self._at = destination

    def step(self) -> bool:
        """Send one batch, resent record or test record. Return False if there is nothing to send now.

        Raises:
            LeaseLost: Another streamer took over, or the destination was deleted.
        """
        self._renew()
        destination = self._at
        if destination.test_asked_at:
            self._test()
            return True
        if destination.is_paused or (
            destination.not_before and destination.not_before > timezone.now()
        ):
            return False
        to_resend = (
            destination.dead_letters.open().exclude(again_at=None).order_by("again_at").first()
        )
        if to_resend:
            return self._again(to_resend)
        return self._batch()

    def release(self) -> None:
        """Release the lease."""
        self._lease.release()

    # Batches

    def _batch(self) -> bool:
        destination, transport = self._at, TRANSPORTS[self._at.kind]
        origin, signed = present_log()
        if destination.origin != origin:
            self._begin_log(origin)
        first, until = destination.next_index, destination.sending_until
        if until is None or until > signed:
            until = end_of_batch(
                first, signed, records=transport.most_records, size=transport.most_bytes
            )
            if until is None:
                return False
            self._write(sending_until=until)
        try:
            transport.send(destination, batch_of(origin, first, until, destination.format))
        except NotDelivered as error:
            return self._wait(error)
        except RecordsRefused as rejection:
            return self._narrow(first, until, rejection)
        return self._acknowledged(first, until)

    def _begin_log(self, origin: str) -> None:
        """Switch to a log, restarting at its first entry if it replaces another log."""
        previous_origin = self._at.origin
        changes: dict[str, Any] = {"origin": origin, "sending_until": None, "tries": 0}
        if previous_origin:
            changes["next_index"] = 0
        self._write(**changes)

    def _acknowledged(self, first: int, until: int) -> bool:
        self._write(
            next_index=until,
            sending_until=None,
            delivered=self._at.delivered + until - first,
            refused_in_row=0,
            **self._healthy(),
        )
        # A replay may deliver entries that were rejected earlier.
        self._at.dead_letters.filter(
            delivered_at=None, origin=self._at.origin, index__gte=first, index__lt=until
        ).update(delivered_at=timezone.now(), again_at=None)
        return True

    def _narrow(self, first: int, until: int, rejection: RecordsRefused) -> bool:
        """Halve a rejected batch until one record remains, then retry that record."""
        if until - first > 1:
            self._write(sending_until=first + (until - first) // 2)
            return True
        if self._at.tries + 1 < TRIES:
            self._write(tries=self._at.tries + 1)
            return self._wait(NotDelivered(rejection.sentence))
        self._give_up(first, rejection.sentence)
        return not self._at.is_paused

    @transaction.atomic(durable=True)
    def _give_up(self, index: int, reason: str) -> None:
        """Store the record as undelivered and skip it. Pause after too many consecutive rejections."""
        destination = self._lease.lock()
        event = Event.objects.filter(leaf__idx=index).first()
        kind = event.type if event else ""
        # Do not record the rejection of a rejection event, which would loop forever.
        should_record = kind != StreamEvent.RECORD_REFUSED
        DeadLetter.objects.update_or_create(
            destination=destination,
            origin=destination.origin,
            index=index,
            defaults={
                "event_type": kind, "reason": reason, "tries": destination.tries + 1,
                "refused_at": timezone.now(), "again_at": None, "delivered_at": None,
                # A new rejection reopens a dismissed event.
                **({"dismissed_at": None} if should_record else {}),
            },
        )  # fmt: skip
        if should_record:
            record(
                StreamEvent.RECORD_REFUSED,
                subject=destination,
                by=the_watcher(),
                outcome="failure",
                index=index,
                why=reason,
            )
        rejections = destination.refused_in_row + 1
        self._write(
            next_index=index + 1,
            sending_until=None,
            refused_in_row=rejections,
            **self._healthy(),
        )
        if rejections >= MOST_REFUSED_IN_ROW:
            self._stand_still(destination, STANDS_STILL.format(count=rejections))

    def _stand_still(self, destination: Destination, reason: str) -> None:
        self._write(is_paused=True, paused_because=reason, refused_in_row=0)
        record(
            StreamEvent.PAUSED, subject=destination, by=the_watcher(), outcome="error", why=reason
        )

    # Single records

    def _again(self, undelivered: DeadLetter) -> bool:
        destination = self._at
        origin, _ = present_log()
        if undelivered.origin != origin:
            undelivered.again_at = None
            undelivered.reason = (
                f"The entry belongs to the log {undelivered.origin}, but the current log is "
                f"{origin}."
            )
            undelivered.save(update_fields=["again_at", "reason"])
            return True
        try:
            batch = batch_of(origin, undelivered.index, undelivered.index + 1, destination.format)
            TRANSPORTS[destination.kind].send(destination, batch)
        except NotDelivered as error:
            return self._wait(error)
        except RecordsRefused as rejection:
            undelivered.again_at, undelivered.reason = None, rejection.sentence
            undelivered.tries += 1
            undelivered.save(update_fields=["again_at", "reason", "tries"])
            return True
        undelivered.again_at, undelivered.delivered_at = None, timezone.now()
        undelivered.save(update_fields=["again_at", "delivered_at"])
        self._write(delivered=destination.delivered + 1, **self._healthy())
        return True

    def _test(self) -> None:
        destination = self._at
        requested_at = destination.test_asked_at
        origin, _ = present_log()
        record_id = f"test-{destination.pk}-{requested_at:%Y%m%d%H%M%S%f}"
        batch = Batch(
            record_id,
            origin,
            [test_record(record_id, origin, destination.format)],
            enclosed(origin),
        )
        succeeded, result = True, "The destination accepted the test record."
        try:
            TRANSPORTS[destination.kind].send(destination, batch)
        except (NotDelivered, RecordsRefused) as error:
            succeeded, result = False, error.sentence
        changes: dict[str, Any] = self._healthy() if succeeded else {}
        changes.pop("delivered_at", None)
        self._write(
            test_asked_at=None,
            test_done_at=timezone.now(),
            test_succeeded=succeeded,
            test_result=result,
            **changes,
        )

    # Destination state

    def _wait(self, error: NotDelivered) -> bool:
        """Schedule a retry after the requested delay, or with exponential backoff."""
        failures = self._at.failures + 1
        seconds = pause_after(failures) if error.wait is None else error.wait
        self._write(
            failures=failures,
            trouble=error.sentence,
            not_before=timezone.now() + timedelta(seconds=seconds),
        )
        log.warning("stream_waits", destination=self._at.pk, failures=failures, seconds=seconds)
        return False

    def _healthy(self) -> dict[str, Any]:
        return {
            "tries": 0,
            "failures": 0,
            "trouble": "",
            "not_before": None,
            "delivered_at": timezone.now(),
        }

    def _renew(self) -> None:
        """Renew the lease and reload the destination's configuration."""
        self._lease.renew()
        self._at = Destination.objects.get(pk=self._at.pk)

    def _write(self, **changes: Any) -> None:
        self._lease.update(**changes)
        for name, value in changes.items():
            setattr(self._at, name, value)


def pause_after(failures: int) -> float:
    """Return the backoff in seconds after this many consecutive failures."""
    return jitter(backoff(failures, initial=FIRST_PAUSE, maximum=LONGEST_PAUSE))
