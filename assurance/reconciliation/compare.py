"""Comparisons between database tables and the audit log, stream by stream.

Every row must have a matching event. A row without an event was inserted outside Gatehouse, and an
event without a row means that the row was deleted outside Gatehouse.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from django.db import connection
from django.db.models import QuerySet

from audit.audit_events import AuditEvent
from audit.doctor.results import DoctorResult, build_result

_MAX_MISMATCHES: Final = 5


@dataclass(frozen=True)
class RowCountCheck:
    """Compares row counts with event counts in each stream.

    Attributes:
        name: A plural label, such as ``Approvals``.
        rows: Returns a one-column queryset with each row's stream.
        events: The event types. Each row must have exactly one such event.
        where: An additional SQL condition on ``audit_event``.
    """

    name: str
    rows: Callable[[], QuerySet[Any, Any]]
    events: Sequence[str]
    where: str = "true"

    def compare(self) -> ReconciliationResult:
        """Compare both sides in a single query."""
        rows, parameters = self.rows().order_by().query.sql_with_params()
        with connection.cursor() as cursor:
            sql = _ROW_COUNT_SQL.format(
                rows=rows, where=self.where, shown=_MAX_MISMATCHES, entries=_ENTRIES
            )
            cursor.execute(sql, [*parameters, list(self.events)])
            in_table, in_log, differing = cursor.fetchone()
        return ReconciliationResult(self.name, in_table, in_log, tuple(differing or ()))


@dataclass(frozen=True)
class ReconciliationResult:
    """The result of one comparison."""

    name: str
    rows: int
    events: int
    differing: tuple[str, ...]
    """Descriptions of the first few mismatches."""

    @property
    def ok(self) -> bool:
        """Whether the rows and events match."""
        return self.rows == self.events and not self.differing

    @property
    def sentence(self) -> str:
        return self.as_finding().sentence

    def as_finding(self) -> DoctorResult:
        """Return the result in the format of the ``doctor`` command."""
        errors = []
        if not self.ok:
            errors = [
                f"{self.name}: {self.rows} in the database, but {self.events} in the audit log.",
                *self.differing,
            ]
        return build_result(
            self.name,
            errors,
            success_message=f"{self.name}: {self.rows} in both the database and the audit log.",
        )


# A single query sees a consistent state despite concurrent writes. Events recovered from the
# published log after a restore have no rows, because the backup predates them, so they are
# excluded. They share a transaction with the recovery event, which counts only if the schema owner
# wrote it. Transaction IDs repeat after a restore to another server, so only as many events as the
# recovery imported are excluded.
_ENTRIES: Final = f"""
recoveries AS MATERIALIZED (
    SELECT e.id, e.xid, e.facts FROM audit_event e JOIN pg_roles u ON u.rolname = e.db_user
    WHERE e.type = '{AuditEvent.LOG_RECOVERED}' AND pg_has_role(u.oid,
        (SELECT relowner FROM pg_class WHERE oid = 'public.audit_event'::regclass), 'USAGE')
), recovered AS (
    SELECT imported.id FROM recoveries r, LATERAL (
        SELECT e.id FROM audit_event e WHERE e.xid = r.xid AND e.id < r.id
        ORDER BY e.id DESC LIMIT (r.facts -> 'data' ->> 'imported')::bigint
    ) imported
), entries AS NOT MATERIALIZED (
    SELECT e.* FROM audit_event e
    WHERE NOT EXISTS (SELECT FROM recovered r WHERE r.id = e.id)
)
"""
_ROW_COUNT_SQL: Final = """
WITH held AS (SELECT stream, count(*) AS number FROM ({rows}) AS r(stream) GROUP BY stream),
{entries},
told AS (
    SELECT stream, count(*) AS number FROM entries e WHERE type = ANY(%s) AND ({where}) GROUP BY stream
), both_sides AS (
    SELECT stream, coalesce(h.number, 0) AS held, coalesce(t.number, 0) AS told
    FROM held h FULL JOIN told t USING (stream)
)
SELECT coalesce(sum(held), 0)::bigint, coalesce(sum(told), 0)::bigint,
    (SELECT array_agg(s) FROM (
        SELECT stream || ' has ' || held || ' in the tables and ' || told || ' in the log.' AS s
        FROM both_sides WHERE held <> told ORDER BY stream LIMIT {shown}
    ) AS first)
FROM both_sides
"""


@dataclass(frozen=True)
class PrecedenceCheck:
    """Checks that an event is preceded by another event in the same stream.

    Attributes:
        name: A plural label for the events that pass.
        event: The type of the later event.
        needs: The possible types of the earlier event.
    """

    name: str
    event: str
    needs: Sequence[str]

    def compare(self) -> ReconciliationResult:
        """Compare the number of later events with the number that have the earlier event."""
        with connection.cursor() as cursor:
            cursor.execute(
                _PRECEDENCE_SQL, {"event": self.event, "needs": list(map(str, self.needs))}
            )
            total, preceded, failing = cursor.fetchone()
        messages = (f"{case} lacks the required earlier event." for case in failing or ())
        return ReconciliationResult(self.name, total, preceded, tuple(messages))


_PRECEDENCE_SQL: Final = """
WITH later AS (
    SELECT e.stream, e.stream_seq, EXISTS (
        SELECT FROM audit_event b
        WHERE b.stream = e.stream AND b.stream_seq < e.stream_seq AND b.type = ANY(%(needs)s)
    ) AS preceded
    FROM audit_event e WHERE e.type = %(event)s
)
SELECT count(*), count(*) FILTER (WHERE preceded),
    (array_agg(stream || ' #' || stream_seq ORDER BY stream, stream_seq)
        FILTER (WHERE NOT preceded))[1:5]
FROM later
"""


@dataclass(frozen=True)
class InvariantCheck:
    """Checks a rule from ``assurance.rules``, which only a write outside Gatehouse can break.

    Attributes:
        name: A plural label for the cases that pass.
        cases: SQL that returns each case's label and whether it passes.
    """

    name: str
    cases: str

    def compare(self) -> ReconciliationResult:
        """Compare the number of cases with the number that pass."""
        with connection.cursor() as cursor:
            cursor.execute(_INVARIANT_SQL.format(cases=self.cases, shown=_MAX_MISMATCHES))
            total, passing, failing = cursor.fetchone()
        return ReconciliationResult(
            self.name, total, passing, tuple(f"Violation: {case}." for case in failing or ())
        )


_INVARIANT_SQL: Final = """
SELECT count(*), count(*) FILTER (WHERE holds),
    (array_agg(what ORDER BY what) FILTER (WHERE NOT holds))[1:{shown}]
FROM ({cases}) AS cases (what, holds)
"""


@dataclass(frozen=True)
class FollowUpCheck:
    """Checks that an event is followed by another in the same stream, unless that is pending.

    Attributes:
        name: A plural label for the events that pass.
        event: The type of the earlier event. Only the latest one in each stream counts.
        then: The acceptable follow-up event types.
        unless: SQL for the streams in which the follow-up can still occur.
    """

    name: str
    event: str
    then: Sequence[str]
    unless: str

    def compare(self) -> ReconciliationResult:
        """Compare the number of earlier events with the number that have a follow-up."""
        sql = _FOLLOW_UP_SQL.format(entries=_ENTRIES, unless=self.unless, shown=_MAX_MISMATCHES)
        with connection.cursor() as cursor:
            cursor.execute(sql, {"event": self.event, "then": [*map(str, self.then)]})
            total, followed, failing = cursor.fetchone()
        messages = (f"{case} has no follow-up event." for case in failing or ())
        return ReconciliationResult(self.name, total, followed, tuple(messages))


_FOLLOW_UP_SQL: Final = """
WITH {entries}, newest AS (
    SELECT stream, max(stream_seq) AS stream_seq FROM entries WHERE type = %(event)s GROUP BY stream
), judged AS (
    SELECT n.*, n.stream IN ({unless}) OR EXISTS (
        SELECT FROM audit_event a WHERE a.stream = n.stream AND a.stream_seq > n.stream_seq
            AND a.type = ANY(%(then)s)
    ) AS followed FROM newest n
)
SELECT count(*), count(*) FILTER (WHERE followed),
    (array_agg(stream || ' #' || stream_seq ORDER BY stream, stream_seq)
        FILTER (WHERE NOT followed))[1:{shown}]
FROM judged
"""


@dataclass(frozen=True)
class ValueCheck:
    """Compares values in a table with values derived from the audit log.

    Attributes:
        name: A plural label.
        in_table: SQL that returns a unique key and a value, both as text.
        in_log: The same from the log, whose events are available as ``entries``.
        parameters: Named parameters for both queries.
        by: Describes the second source in messages.
    """

    name: str
    in_table: str
    in_log: str
    parameters: Mapping[str, Any] = field(default_factory=dict)
    by: str = "in the log"

    def compare(self) -> ReconciliationResult:
        """Compare both sides in a single query."""
        sql = _VALUE_SQL.format(
            entries=_ENTRIES,
            in_table=self.in_table,
            in_log=self.in_log,
            by=self.by,
            shown=_MAX_MISMATCHES,
        )
        with connection.cursor() as cursor:
            cursor.execute(sql, self.parameters or None)
            in_table, in_log, differing = cursor.fetchone()
        return ReconciliationResult(self.name, in_table, in_log, tuple(differing or ()))


JSON_LIST_ITEMS_SQL: Final = "jsonb_array_elements_text(jsonb_path_query_array({}, '$[*]'))"
"""SQL that expands a JSON list in an event.

A malformed value is treated as a one-item list, so that it cannot break the comparison.
"""

_VALUE_SQL: Final = """
WITH {entries}, held (what, stands) AS ({in_table}), told (what, stands) AS ({in_log})
SELECT count(h.what), count(t.what), (array_agg(
    coalesce(what, '(unnamed)') || ': ' || coalesce(h.stands, 'nothing') || ' in the tables and '
        || coalesce(t.stands, 'nothing') || ' {by}.' ORDER BY what)
    FILTER (WHERE h.stands IS DISTINCT FROM t.stands))[1:{shown}]
FROM held h FULL JOIN told t USING (what)
"""

ReconciliationCheck = RowCountCheck | PrecedenceCheck | InvariantCheck | FollowUpCheck | ValueCheck
