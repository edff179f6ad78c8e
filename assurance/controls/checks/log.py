"""Compliance checks on the audit log itself."""

from typing import Final

from assurance.rules.check import (
    IN_PERIOD_SQL,
    IN_PROJECTS_SQL,
    PERIOD_END_SQL,
    PERIOD_START_SQL,
    ControlCheck,
    ControlCheckGroup,
)

_SEALED_SQL: Final = f"""
WITH pending AS MATERIALIZED (
    SELECT e.id, e.type, e.recorded_at FROM audit_pending w JOIN audit_event e ON e.id = w.event_id
    WHERE {IN_PROJECTS_SQL.format("e.project")} AND {IN_PERIOD_SQL.format("e.recorded_at")}
)
SELECT 'log' AS about, '' AS id, 'Sealed entries' AS label, NULL::timestamptz AS at,
    true AS holds, '' AS why,
    (SELECT count(*) FROM audit_event e
        WHERE {IN_PROJECTS_SQL.format("e.project")} AND {IN_PERIOD_SQL.format("e.recorded_at")})
    - (SELECT count(*) FROM pending)
    - (SELECT count(*) FROM audit_refusedentry r JOIN audit_event e ON e.id = r.event_id
        WHERE {IN_PROJECTS_SQL.format("e.project")} AND {IN_PERIOD_SQL.format("e.recorded_at")}) AS cases
UNION ALL
SELECT 'event', e.id::text, e.type, e.recorded_at, false,
    'The event is not sealed yet because the sequencer is behind.', 1
FROM pending e WHERE e.recorded_at < (SELECT clock_timestamp() - interval '1 minute')
UNION ALL
SELECT 'event', e.id::text, e.type, e.recorded_at, false, 'The sequencer rejected the event. ' || r.reason, 1
FROM audit_refusedentry r JOIN audit_event e ON e.id = r.event_id
WHERE {IN_PROJECTS_SQL.format("e.project")} AND {IN_PERIOD_SQL.format("e.recorded_at")}
"""

_DAYS_SQL: Final = f"""
SELECT d.day FROM generate_series(
    (SELECT date_trunc('day', min(signed_at), 'UTC') + interval '1 day' FROM audit_checkpoint),
    date_trunc('day', clock_timestamp(), 'UTC') - interval '1 day', interval '1 day'
) d (day) WHERE {IN_PERIOD_SQL.format("d.day")}
"""

_VERIFIED_SQL: Final = f"""
SELECT 'log' AS about, '' AS id, to_char(d.day AT TIME ZONE 'UTC', 'YYYY-MM-DD') AS label, d.day AS at,
    r.good IS NOT NULL AND r.good AS holds,
    CASE WHEN r.good IS NULL THEN 'The log was not verified on that day.'
        ELSE 'Verification failed. See the Log integrity page.' END AS why,
    1::bigint AS cases
FROM days d
    LEFT JOIN LATERAL (SELECT bool_and(v.ok) AS good FROM audit_verificationrun v
        WHERE v.finished_at >= d.day AND v.finished_at < d.day + interval '1 day') r ON true
UNION ALL
SELECT 'log', '', 'Verification ' || v.id, v.finished_at, v.ok,
    'Verification failed. See the Log integrity page.', 1
FROM audit_verificationrun v
WHERE v.finished_at >= date_trunc('day', clock_timestamp(), 'UTC') AND {IN_PERIOD_SQL.format("v.finished_at")}
"""

_WITNESSED_SQL: Final = """
SELECT 'log' AS about, '' AS id, to_char(d.day AT TIME ZONE 'UTC', 'YYYY-MM-DD') AS label, d.day AS at,
    c.size <= coalesce((SELECT max(w.size) FROM audit_quorum q
        JOIN audit_checkpoint w ON w.id = q.checkpoint_id WHERE w.origin = c.origin), 0) AS holds,
    'The last checkpoint of that day is not covered by the required witnesses.' AS why,
    1::bigint AS cases
FROM days d
    JOIN LATERAL (SELECT k.size, k.origin FROM audit_checkpoint k
        WHERE k.signed_at >= d.day AND k.signed_at < d.day + interval '1 day'
        ORDER BY k.id DESC LIMIT 1) c ON true
WHERE EXISTS (SELECT FROM audit_quorum)
"""

_ALERTS_SQL: Final = f"""
SELECT 'log' AS about, '' AS id, a.sentence AS label, a.raised_at AS at, a.lifted_at IS NOT NULL AS holds,
    'The alert is open. See the Log integrity page.' AS why, 1::bigint AS cases
FROM audit_alarm a
WHERE a.raised_at < {PERIOD_END_SQL} AND coalesce(a.lifted_at, 'infinity') >= {PERIOD_START_SQL}
"""

# The outcome is compared as JSON, so that the index audit_by_bad_outcome applies.
_DENIALS_SQL: Final = f"""
SELECT 'event' AS about, e.id::text AS id, e.type AS label, e.recorded_at AS at,
    e.actor <> '' AND e.facts ? 'source' AS holds,
    'The event has no actor or no source.' AS why, 1::bigint AS cases
FROM audit_event e
WHERE e.facts -> 'outcome' IN ('"failure"', '"denied"', '"error"')
    AND {IN_PROJECTS_SQL.format("e.project")} AND {IN_PERIOD_SQL.format("e.recorded_at")}
"""

SOURCE: Final = ControlCheckGroup(
    shared={"days": _DAYS_SQL},
    checks=(
        ControlCheck(
            name="log-sealed",
            title="Every audit event is sealed in the Merkle tree",
            cases="entries",
            source=("audit_event", "audit_pending", "audit_refusedentry"),
            sql=_SEALED_SQL,
        ),
        ControlCheck(
            name="log-verified",
            title="The whole audit log passed verification every day",
            cases="daily log verifications",
            source=("audit_verificationrun", "audit_checkpoint"),
            sql=_VERIFIED_SQL,
            needs=("days",),
            is_global=True,
        ),
        ControlCheck(
            name="log-witnessed",
            title="Checkpoints are cosigned by independent witnesses",
            cases="days with witnesses",
            source=("audit_checkpoint", "audit_quorum"),
            sql=_WITNESSED_SQL,
            needs=("days",),
            is_global=True,
        ),
        ControlCheck(
            name="alarms-answered",
            title="Audit log alerts were resolved",
            cases="alerts",
            source=("audit_alarm",),
            sql=_ALERTS_SQL,
            is_global=True,
        ),
        ControlCheck(
            name="refusals-recorded",
            title="Denied and failed actions are recorded with their actor and source",
            cases="denied and failed actions",
            source=("audit_event",),
            sql=_DENIALS_SQL,
        ),
    ),
)
