"""Export the events that match a filter, with names and descriptions."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from assurance.audit_events import ExportEvent
from assurance.exports.export import Export, begin
from assurance.exports.lines import Format, lines_of
from assurance.log.filtering import found_within
from audit.asked import asked_of, in_words
from audit.models import Event
from audit.the_log import TheLog
from catalog.log_readers import Reach


def export_found(
    filters: Mapping[str, Any], reach: Reach, file_format: Format, *, by: Any
) -> Export:
    """Start an export of the matching events that the user can read.

    Args:
        filters: The cleaned data of the audit log filter form.
    """
    search_text = {"words": filters["text"]} if filters.get("text") else {}
    criteria = asked_of(filters)
    newest = Event.objects.order_by("-pk").values_list("pk", flat=True).first() or 0
    return begin(
        lines_of(found_within(reach, filters), file_format, newest),
        ExportEvent.BEGUN,
        of=replace(TheLog(), audit_project=filters.get("project") or None),
        kind=file_format.name,
        by=by,
        private=search_text,
        scope=in_words(criteria, has_words=bool(search_text)),
        asked=criteria,
    )
