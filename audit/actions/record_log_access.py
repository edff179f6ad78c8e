"""Record reads of the audit log, once an hour per account, channel, project and API token."""

import hashlib
from collections.abc import Mapping
from dataclasses import replace
from enum import StrEnum
from typing import Any

from django.db import transaction

from audit.audit_events import AuditEvent
from audit.reading.query_summary import describe_filters, summarize_filters
from audit.reading.recent_reads import is_read_recorded, mark_read_recorded
from audit.recording.log_subject import AuditLogSubject
from audit.recording.origin import get_request_origin
from audit.recording.record import AuditActor, record


class AccessChannel(StrEnum):
    """How the log was read. Exports and evidence packs have their own events."""

    PAGES = "pages"
    API = "REST API"
    ENTRY_FILES = "published entries"


def record_log_access(
    way: AccessChannel,
    *,
    by: Any,
    wanted: Mapping[str, Any] | None = None,
    project: str | None = None,
) -> None:
    """Record a read, unless the same read was recorded in the last hour.

    Call this before sending the response, so that no data is returned if recording fails.

    Args:
        way: How the log was read.
        by: The reading account.
        wanted: The cleaned filters. Search terms are stored as private values.
        project: The project slug, or None for several projects.

    Raises:
        DatabaseError: The event cannot be recorded.
    """
    # The project is user input and may contain characters that are invalid in cache keys.
    project_hash = hashlib.sha256(project.encode()).hexdigest() if project else ""
    key = f"audit:read:{by.pk}:{way.name}:{project_hash}:{get_request_origin().token or ''}"
    if is_read_recorded(key):
        return
    _record(way, wanted or {}, project, by=by)
    mark_read_recorded(key)


@transaction.atomic(durable=True)
def _record(
    way: AccessChannel, wanted: Mapping[str, Any], project: str | None, *, by: AuditActor
) -> None:
    used_filters, search_terms = summarize_filters(wanted), wanted.get("text")
    record(
        AuditEvent.READ,
        subject=replace(AuditLogSubject(), audit_project=project),
        by=by,
        private={"words": search_terms} if search_terms else {},
        way=str(way),
        scope=describe_filters(used_filters, has_words=bool(search_terms)),
        asked=used_filters,
    )
