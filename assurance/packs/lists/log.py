"""The evidence pack lists that come from the audit log alone."""

from typing import Final

from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource

IN_PERIOD_SQL: Final = """
    e.recorded_at >= coalesce(%(since)s::timestamptz, '-infinity')
    AND e.recorded_at < coalesce(%(until)s::timestamptz, 'infinity')
"""
"""SQL condition that limits the event ``e`` to the period."""

SEALED_INDEX_SQL: Final = "CASE WHEN l.idx < %(size)s THEN l.idx END"
"""SQL for the index of the leaf ``l``, or NULL if the pack's checkpoint does not cover it."""

_FAILED_OR_DENIED: Final = f"""
SELECT e.recorded_at AS at, e.type, e.facts ->> 'outcome' AS outcome, e.actor,
    e.project, e.stream, e.stream_seq AS number, e.facts #>> '{{data,why}}' AS why,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM audit_event e LEFT JOIN audit_leaf l ON l.event_id = e.id
WHERE e.facts ->> 'outcome' IN ('failure', 'denied', 'error')
    AND (%(project)s::text IS NULL OR e.project = %(project)s)
    AND (%(numbers)s::bigint[] IS NULL
        OR e.stream IN (SELECT 'change-request/' || n FROM unnest(%(numbers)s::bigint[]) n))
    AND {IN_PERIOD_SQL}
ORDER BY e.id
"""

_COLUMNS: Final = {
    "actor": "Pseudonym of the actor; usr_… is a user or a service account",
    "actor_kind": "person, service or system",
    "actor_name": "Name of the actor, unless withheld or erased",
    "actual": "Actual count: rows in the database, or the number of violations",
    "at": "Time of the event according to the database (UTC)",
    "channel": "Source of the action: web UI, API, command or worker",
    "check": "Name of the reconciliation check",
    "column": "Column name in the file's header",
    "db_user": "Database role that wrote the entry",
    "event": "ID of the corresponding audit event",
    "expected": "Expected count, according to the audit log",
    "file": "Path in this pack",
    "leaf_hash": "SHA-256 of a zero byte followed by the entry: its Merkle tree leaf",
    "leaf_index": "Index of the entry in the log; empty if the pack's checkpoint does not cover it",
    "meaning": "Description of the column",
    "number": "Sequence number of the entry in its stream, from 1 without gaps",
    "object": "Label of the affected object",
    "object_id": "Key of the affected object",
    "object_type": "Type of the affected object",
    "outcome": "success, failure, denied or error (outcome unknown)",
    "place": "Position of the column, from the left",
    "project": "Project slug; empty if the record has no project",
    "references": (
        "Key that the column refers to, as list.column; if there are two, each value is in one of them. "
        "Spaces separate several values in a cell"
    ),
    "result": "equal or different",
    "sentence": "Description of the event",
    "stream": "Event stream of the affected object, such as change-request/12",
    "type": "Event type",
    "why": "Recorded reason for the failure or denial",
}

SOURCE: Final = PopulationSource(
    columns=_COLUMNS,
    populations=(
        AuditPopulation(
            name="failed_or_denied",
            title="Failed, denied and errored actions",
            source=("audit_event",),
            sql=_FAILED_OR_DENIED,
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Events: stream counters vs. stored events",
            expected="SELECT coalesce(sum(last_seq), 0) FROM audit_stream",
            actual="SELECT count(*) FROM audit_event",
        ),
        PopulationReconciliation(
            check="Leaves: checkpoint size vs. stored leaves",
            expected="SELECT %(size)s::bigint",
            actual="SELECT count(*) FROM audit_leaf WHERE idx < %(size)s",
        ),
    ),
)
