"""A streamed audit log export that records an event at its start and at its end."""

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from django.db import transaction

from assurance.audit_events import ExportEvent
from audit.recording.event_types import EventName
from audit.recording.log_subject import AuditLogSubject
from audit.recording.origin import RequestOrigin, get_request_origin, use_request_origin
from audit.recording.record import AuditActor, record

ExportChunks = Iterator[tuple[int, bytes]]
"""Chunks of the file, each with the number of events it contains."""

_NO_PRIVATE_FIELDS: Final[Mapping[str, str]] = {}


@dataclass(kw_only=True)
class AuditLogExport:
    """An export in progress. It can be iterated only once.

    Attributes:
        begun: The ID of the audit event that recorded the start.
        size: The number of bytes sent so far.
        digest: The running SHA-256 of those bytes.
    """

    lines: ExportChunks
    of: AuditLogSubject
    kind: str
    by: AuditActor
    start_event_id: int
    origin: RequestOrigin
    rows: int = 0
    size: int = 0
    digest: Any = field(default_factory=hashlib.sha256)

    @property
    def file_name(self) -> str:
        return f"audit-log-{self.start_event_id}.{self.kind}"

    def __iter__(self) -> Iterator[bytes]:
        """Yield the chunks, then record the event count and the file's hash."""
        for rows, chunk in self.lines:
            self.rows += rows
            self.size += len(chunk)
            self.digest.update(chunk)
            yield chunk
        with use_request_origin(self.origin), transaction.atomic(durable=True):
            record(
                ExportEvent.FINISHED,
                subject=self.of,
                by=self.by,
                format=self.kind,
                rows=self.rows,
                sha256=self.digest.hexdigest(),
                begun=self.start_event_id,
            )


def start_export(
    lines: ExportChunks,
    event: EventName,
    *,
    of: AuditLogSubject,
    kind: str,
    by: AuditActor,
    private: Mapping[str, str] = _NO_PRIVATE_FIELDS,
    **facts: Any,
) -> AuditLogExport:
    """Record the start of an export and return it.

    Args:
        lines: A lazy iterator, so that no data leaves before the event is recorded.
        event: The event type to record.
        of: The whole log or one project's part of it.
        kind: The file format, also used as the extension.
        private: Search text, stored outside the log entry.
        facts: Additional event data.
    """
    with transaction.atomic(durable=True):
        receipt = record(event, subject=of, by=by, private=private, format=kind, **facts)
    return AuditLogExport(
        lines=lines,
        of=of,
        kind=kind,
        by=by,
        start_event_id=receipt.event_id,
        origin=get_request_origin(),
    )
