"""Apply the audit log filter form to the event queryset."""

from collections.abc import Mapping
from typing import Any

from assurance.log.found import Found, found_by
from assurance.log.streams import streams_of_environment
from assurance.log.words import terms_of, tsquery_of
from audit.models import Event, EventQuerySet
from audit.sealing import Seal, with_seal
from catalog.log_readers import Reach


def events_within(reach: Reach, filters: Mapping[str, Any]) -> EventQuerySet:
    """Return the readable events that match the cleaned filters, ignoring the search text."""
    events = Event.objects.defer("entry", "leaf_hash", "body")
    columns = {
        "project": filters.get("project"),
        "type": filters.get("type"),
        "actor": filters.get("person"),
        "stream": filters.get("stream"),
        "facts__source__token": filters.get("token"),
        "facts__outcome": filters.get("outcome"),
        "recorded_at__gte": filters.get("since"),
        "recorded_at__lt": filters.get("until"),
    }
    if filters.get("environment"):
        streams = streams_of_environment(filters["environment"], filters.get("project") or None)
        columns["stream__in"] = streams
    events = events.filter(**{column: value for column, value in columns.items() if value})
    if filters.get("seal"):
        events = with_seal(events, Seal(filters["seal"]))
    if reach.whole or filters.get("project") in reach.projects:
        return events
    return events.filter(project__in=reach.projects)


def found_within(reach: Reach, filters: Mapping[str, Any]) -> Found:
    """Return the readable events that match the filters, including the search text."""
    events = events_within(reach, filters)
    if not filters.get("text"):
        return Found([events])
    return found_by(events, tsquery_of(terms_of(filters["text"])))
