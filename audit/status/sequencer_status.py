"""Health check for the sequencer."""

from datetime import datetime, timedelta
from typing import Final

from audit.doctor.results import fetch_rows
from audit.status.restore_detection import get_restore_error

OK: Final = "ok"
MAX_SEQUENCING_DELAY: Final = timedelta(seconds=10)

_STATUS_SQL: Final = """
SELECT (SELECT reason FROM audit_halt ORDER BY id LIMIT 1),
       (SELECT sequenced_at FROM audit_tree),
       (SELECT e.recorded_at FROM audit_pending p JOIN audit_event e ON e.id = p.event_id
        ORDER BY p.event_id LIMIT 1),
       clock_timestamp()
"""


def get_sequencer_status() -> str:
    """Return ``ok``, or a message explaining why events are not being sequenced."""
    if restored := get_restore_error():
        return restored
    ((halted, sequenced_at, oldest, now),) = fetch_rows(_STATUS_SQL)
    if halted:
        return str(halted)
    if oldest is None or _is_recent(oldest, now) or _is_recent(sequenced_at, now):
        return OK
    return (
        "Recorded events are waiting to be added to the log. Check that the sequencer is running."
    )


def _is_recent(timestamp: datetime | None, now: datetime) -> bool:
    return timestamp is not None and now - timestamp < MAX_SEQUENCING_DELAY
