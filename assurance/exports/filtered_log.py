"""Export the events that match a filter, with names and descriptions."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from assurance.audit_events import ExportEvent
from assurance.exports.export import AuditLogExport, start_export
from assurance.exports.formats import ExportFormat, iter_export_chunks
from assurance.log.filtering import find_events
from audit.models import Event
from audit.reading.query_summary import describe_filters, summarize_filters
from audit.recording.log_subject import AuditLogSubject
from catalog.access.audit_log_readers import AuditScope


def export_filtered_events(
    filters: Mapping[str, Any], reach: AuditScope, file_format: ExportFormat, *, by: Any
) -> AuditLogExport:
    """Start an export of the matching events that the user can read.

    Args:
        filters: The cleaned data of the audit log filter form.
    """
    search_text = {"words": filters["text"]} if filters.get("text") else {}
    criteria = summarize_filters(filters)
    newest = Event.objects.order_by("-pk").values_list("pk", flat=True).first() or 0
    return start_export(
        iter_export_chunks(find_events(reach, filters), file_format, newest),
        ExportEvent.STARTED,
        of=replace(AuditLogSubject(), audit_project=filters.get("project") or None),
        kind=file_format.name,
        by=by,
        private=search_text,
        scope=describe_filters(criteria, has_words=bool(search_text)),
        asked=criteria,
    )
