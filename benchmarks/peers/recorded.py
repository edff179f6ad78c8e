"""The Gatehouse variant, which records an audit event in the same transaction as the update."""

from collections.abc import Callable
from typing import Any

from audit.recording.event_types import EventName
from audit.recording.record import record
from benchmarks.peers.flat.models import Fields
from catalog.models import get_system_user


class BenchmarkEvent(EventName):
    """Audit event types for this benchmark."""

    CHANGED = "bench.changed", "{actor} changed {object} of {project} from {before} to {after}."


class _Subject:
    def __init__(self, row: Fields) -> None:
        self.audit_stream = f"flat/{row.pk}"
        self.audit_object: dict[str, Any] = {"type": "flat", "id": row.pk, "label": str(row)}
        self.audit_project: str | None = "service-1"


def build_recorder() -> Callable[[Fields, str], None]:
    """Return a function that records a change to a row."""
    by = get_system_user()

    def keep(row: Fields, before: str) -> None:
        record(BenchmarkEvent.CHANGED, subject=_Subject(row), by=by, before=before, after=row.state)

    return keep
