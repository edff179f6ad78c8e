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
from audit.recording.log_subject import get_system_actor
from audit.recording.record import record
from audit.streaming.batches import build_batch, find_batch_end, get_checkpoint_note, get_signed_log
from audit.streaming.errors import RecordsRejected, TransientDeliveryError
from audit.streaming.models import DeadLetter, Destination, DestinationKind
from audit.streaming.records import StreamingBatch, build_test_record
from audit.streaming.transports.base import Transport
from audit.streaming.transports.file import JsonLinesTransport
from audit.streaming.transports.syslog import SyslogTransport
from audit.streaming.transports.webhook import WebhookTransport
from common.leases import Lease, LeaseLost, generate_holder_name
from common.retries import backoff, jitter

LEASE_DURATION: Final = timedelta(seconds=90)
"""Longer than the connect, write and read timeouts of one batch."""
MAX_BATCHES_PER_LEASE: Final = 50
"""Limited so that other destinations get a turn."""
INITIAL_BACKOFF_SECONDS: Final = 2.0
MAX_BACKOFF_SECONDS: Final = 300.0
"""The backoff doubles up to this limit. Jitter reduces it by up to half."""
MAX_ATTEMPTS: Final = 3
"""Attempts before a rejected record is stored as undelivered."""
MAX_CONSECUTIVE_REJECTIONS: Final = 20
"""This many consecutive rejections indicate a configuration problem."""
AUTO_PAUSE_REASON: Final = (
    "the destination rejected {count} entries in a row, which indicates a configuration problem"
)

TRANSPORTS: Final[dict[str, Transport]] = {
    DestinationKind.WEBHOOK: WebhookTransport(),
    DestinationKind.SYSLOG: SyslogTransport(),
    DestinationKind.FILE: JsonLinesTransport(),
}

log = structlog.get_logger(__name__)


def deliver_pending(destination_id: int, *, worker: str) -> bool:
    """Send pending entries to a destination and return whether anything was attempted.

    Args:
        destination_id: The destination's primary key.
        worker: The name of the lease holder.

    Raises:
        DatabaseError: The database is unavailable. The lease expires automatically.
    """
    claimed = claim_destination(destination_id, worker=worker)
    if claimed is None:
        return False
    session = DeliverySession(claimed)
    attempted = False
    try:
        for _ in range(MAX_BATCHES_PER_LEASE):
            if not session.step():
                break
            attempted = True
        session.release()
    except LeaseLost:
        log.warning("stream_lease_lost", destination=destination_id)
    return attempted


@transaction.atomic(durable=True)
def claim_destination(destination_id: int, *, worker: str) -> Destination | None:
    """Lease and return a destination, or return None if it is already leased or not due."""
    due = Destination.objects.due(timezone.now()).select_for_update(skip_locked=True)
    claimed = due.filter(pk=destination_id).first()
    if claimed is None:
        return None
    Lease(claimed, LEASE_DURATION).acquire(generate_holder_name(worker))
    return claimed


class DeliverySession:
    """Delivers to one destination under a lease. No transaction is open while sending."""

    def __init__(self, destination: Destination) -> None:
        self._lease = Lease(destination, LEASE_DURATION)
        self._destination = destination

    def step(self) -> bool:
        """Send one batch, resent record or test record. Return False if there is nothing to send now.

        Raises:
            LeaseLost: Another streamer took over, or the destination was deleted.
        """
        self._renew()
        destination = self._destination
        if destination.test_asked_at:
            self._send_test()
            return True
        if destination.is_paused or (
            destination.not_before and destination.not_before > timezone.now()
        ):
            return False
        to_resend = (
            destination.dead_letters.open().exclude(again_at=None).order_by("again_at").first()
        )
        if to_resend:
            return self._resend(to_resend)
        return self._send_batch()

    def release(self) -> None:
        self._lease.release()

    # Batches

    def _send_batch(self) -> bool:
        destination, transport = self._destination, TRANSPORTS[self._destination.kind]
        origin, signed = get_signed_log()
        if destination.origin != origin:
            self._switch_log(origin)
        first, until = destination.next_index, destination.sending_until
        if until is None or until > signed:
            until = find_batch_end(
                first, signed, records=transport.max_records, size=transport.max_bytes
            )
            if until is None:
                return False
            self._write(sending_until=until)
        try:
            transport.send(destination, build_batch(origin, first, until, destination.format))
        except TransientDeliveryError as error:
            return self._schedule_retry(error)
        except RecordsRejected as rejection:
            return self._bisect_batch(first, until, rejection)
        return self._advance_cursor(first, until)

    def _switch_log(self, origin: str) -> None:
        """Switch to a log, restarting at its first entry if it replaces another log."""
        previous_origin = self._destination.origin
        changes: dict[str, Any] = {"origin": origin, "sending_until": None, "tries": 0}
        if previous_origin:
            changes["next_index"] = 0
        self._write(**changes)

    def _advance_cursor(self, first: int, until: int) -> bool:
        self._write(
            next_index=until,
            sending_until=None,
            delivered=self._destination.delivered + until - first,
            refused_in_row=0,
            **self._get_success_fields(),
        )
        # A replay may deliver entries that were rejected earlier.
        self._destination.dead_letters.filter(
            delivered_at=None, origin=self._destination.origin, index__gte=first, index__lt=until
        ).update(delivered_at=timezone.now(), again_at=None)
        return True

    def _bisect_batch(self, first: int, until: int, rejection: RecordsRejected) -> bool:
        """Halve a rejected batch until one record remains, then retry that record."""
        if until - first > 1:
            self._write(sending_until=first + (until - first) // 2)
            return True
        if self._destination.tries + 1 < MAX_ATTEMPTS:
            self._write(tries=self._destination.tries + 1)
            return self._schedule_retry(TransientDeliveryError(rejection.message))
        self._mark_undelivered(first, rejection.message)
        return not self._destination.is_paused

    @transaction.atomic(durable=True)
    def _mark_undelivered(self, index: int, reason: str) -> None:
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
                by=get_system_actor(),
                outcome="failure",
                index=index,
                why=reason,
            )
        rejections = destination.refused_in_row + 1
        self._write(
            next_index=index + 1,
            sending_until=None,
            refused_in_row=rejections,
            **self._get_success_fields(),
        )
        if rejections >= MAX_CONSECUTIVE_REJECTIONS:
            self._pause(destination, AUTO_PAUSE_REASON.format(count=rejections))

    def _pause(self, destination: Destination, reason: str) -> None:
        self._write(is_paused=True, paused_because=reason, refused_in_row=0)
        record(
            StreamEvent.PAUSED,
            subject=destination,
            by=get_system_actor(),
            outcome="error",
            why=reason,
        )

    # Single records

    def _resend(self, undelivered: DeadLetter) -> bool:
        destination = self._destination
        origin, _ = get_signed_log()
        if undelivered.origin != origin:
            undelivered.again_at = None
            undelivered.reason = (
                f"The entry belongs to the log {undelivered.origin}, but the current log is "
                f"{origin}."
            )
            undelivered.save(update_fields=["again_at", "reason"])
            return True
        try:
            batch = build_batch(
                origin, undelivered.index, undelivered.index + 1, destination.format
            )
            TRANSPORTS[destination.kind].send(destination, batch)
        except TransientDeliveryError as error:
            return self._schedule_retry(error)
        except RecordsRejected as rejection:
            undelivered.again_at, undelivered.reason = None, rejection.message
            undelivered.tries += 1
            undelivered.save(update_fields=["again_at", "reason", "tries"])
            return True
        undelivered.again_at, undelivered.delivered_at = None, timezone.now()
        undelivered.save(update_fields=["again_at", "delivered_at"])
        self._write(delivered=destination.delivered + 1, **self._get_success_fields())
        return True

    def _send_test(self) -> None:
        destination = self._destination
        requested_at = destination.test_asked_at
        origin, _ = get_signed_log()
        record_id = f"test-{destination.pk}-{requested_at:%Y%m%d%H%M%S%f}"
        batch = StreamingBatch(
            record_id,
            origin,
            [build_test_record(record_id, origin, destination.format)],
            get_checkpoint_note(origin),
        )
        succeeded, result = True, "The destination accepted the test record."
        try:
            TRANSPORTS[destination.kind].send(destination, batch)
        except (TransientDeliveryError, RecordsRejected) as error:
            succeeded, result = False, error.message
        changes: dict[str, Any] = self._get_success_fields() if succeeded else {}
        changes.pop("delivered_at", None)
        self._write(
            test_asked_at=None,
            test_done_at=timezone.now(),
            test_succeeded=succeeded,
            test_result=result,
            **changes,
        )

    # Destination state

    def _schedule_retry(self, error: TransientDeliveryError) -> bool:
        """Schedule a retry after the requested delay, or with exponential backoff."""
        failures = self._destination.failures + 1
        seconds = get_backoff_seconds(failures) if error.wait is None else error.wait
        self._write(
            failures=failures,
            trouble=error.message,
            not_before=timezone.now() + timedelta(seconds=seconds),
        )
        log.warning(
            "stream_waits", destination=self._destination.pk, failures=failures, seconds=seconds
        )
        return False

    def _get_success_fields(self) -> dict[str, Any]:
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
        self._destination = Destination.objects.get(pk=self._destination.pk)

    def _write(self, **changes: Any) -> None:
        self._lease.update(**changes)
        for name, value in changes.items():
            setattr(self._destination, name, value)


def get_backoff_seconds(failures: int) -> float:
    """Return the backoff in seconds after this many consecutive failures."""
    return jitter(backoff(failures, initial=INITIAL_BACKOFF_SECONDS, maximum=MAX_BACKOFF_SECONDS))
