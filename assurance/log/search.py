"""Full-text search over audit events."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import BooleanField
from django.db.models.expressions import RawSQL

from audit.doctor.results import fetch_rows
from audit.models import EventQuerySet

MAX_UNINDEXED_EVENTS: Final = 5000
"""At most this many unindexed events are scanned directly, newest first."""

_UNINDEXED_SQL: Final = """
SELECT ARRAY(SELECT event_id FROM (
    SELECT event_id FROM audit_pending
    UNION ALL
    SELECT event_id FROM audit_refusedentry
    UNION ALL
    SELECT event_id FROM audit_leaf WHERE idx >= coalesce(
        (SELECT c.size FROM audit_wordscursor c JOIN audit_tree t USING (origin)), 0)
) AS waiting ORDER BY event_id DESC LIMIT %s), coalesce((SELECT max(id) FROM audit_event), 0)
"""
_INDEXED: Final = "SELECT event_id FROM audit_words WHERE words @@ %s::tsquery"
_INDEXED_BETWEEN: Final = f"{_INDEXED} AND event_id BETWEEN %s AND %s"
_ALL_INDEXED: Final = """
WITH found AS MATERIALIZED (SELECT event_id FROM audit_words WHERE words @@ %s::tsquery)
SELECT event_id FROM found
"""
_MATCHES_SQL: Final = """
audit_words_of(audit_event.stream, audit_event.uid, audit_event.leaf_hash, audit_event.facts) @@ %s::tsquery
"""


@dataclass(frozen=True)
class EventMatches:
    """The querysets that make up a search result.

    Attributes:
        parts: Disjoint event querysets.
        overlooked: Whether some unindexed events were skipped because there are too many.
        words: The full-text search for pagination, or None if there is no search text.
    """

    parts: Sequence[EventQuerySet]
    overlooked: bool = False
    words: TextSearch | None = None


@dataclass(frozen=True)
class TextSearch:
    """A full-text search with two query strategies for pagination.

    On its own, PostgreSQL scans from the start of the page until it has enough rows. That is fast
    for common words, but reads the whole log for rare or old ones.
    """

    events: EventQuerySet
    tsquery: str
    newest: int
    """The latest event ID when the search started."""
    unindexed: Sequence[EventQuerySet] = ()

    def between(self, first: int, last: int) -> list[EventQuerySet]:
        """Return the matches in an ID range by scanning that range."""
        matching_ids = RawSQL(_INDEXED_BETWEEN, [self.tsquery, first, last])  # noqa: S611 -- parameters
        return [self.events.filter(pk__in=matching_ids, pk__range=(first, last)), *self.unindexed]

    def by_index(self) -> list[EventQuerySet]:
        """Return all matches by using the full-text index."""
        matching_ids = RawSQL(_ALL_INDEXED, [self.tsquery])  # noqa: S611 -- a parameter
        return [self.events.filter(pk__in=matching_ids), *self.unindexed]


def search_events(events: EventQuerySet, tsquery: str) -> EventMatches:
    """Search the events. Runs one query, to find those that are not indexed yet."""
    [(unindexed_ids, newest)] = fetch_rows(_UNINDEXED_SQL, MAX_UNINDEXED_EVENTS + 1)
    indexed = RawSQL(_INDEXED, [tsquery])  # noqa: S611 -- a parameter
    if not unindexed_ids:
        return EventMatches(
            [events.filter(pk__in=indexed)], words=TextSearch(events, tsquery, newest)
        )
    scanned_ids = unindexed_ids[:MAX_UNINDEXED_EVENTS]
    matches = RawSQL(_MATCHES_SQL, [tsquery], output_field=BooleanField())  # noqa: S611 -- a parameter
    scanned = events.filter(pk__in=scanned_ids).alias(fits=matches).filter(fits=True)
    # The indexer may run between the queries. Exclude the scanned events to avoid duplicates.
    others = events.exclude(pk__in=scanned_ids)
    return EventMatches(
        [others.filter(pk__in=indexed), scanned],
        overlooked=len(unindexed_ids) > MAX_UNINDEXED_EVENTS,
        words=TextSearch(others, tsquery, newest, unindexed=[scanned]),
    )
