"""Where changes wait: by phase, by approver role and by gate. Each function runs one query."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from assurance.change_facts.models import ApprovalFacts
from assurance.dora_metrics.facts import build_facts_sql
from assurance.dora_metrics.scope import ReportScope, build_scope_sql
from common.db.raw_sql import fetch_rows, fetch_with_custom_plan
from releases.audit_events import ReleaseEvent
from releases.states import ChangeRequestState as State
from releases.states import GateVerdict

MAX_GATES: Final = 10
MAX_EXAMPLES: Final = 3
WAIT_CATEGORIES: Final[Mapping[str, Collection[State]]] = {
    "people": (State.AWAITING_APPROVAL,),
    "machines": (State.CHECKING, State.QUEUED, State.DEPLOYING, State.VERIFYING),
    "blocked": (State.BLOCKED,),
    "calendar": (State.APPROVED, State.SCHEDULED),
}
"""Change request states by waiting-time category."""

_TIME_IN_STATE_SQL: Final = """
SELECT state, sum(extract(epoch FROM until - recorded_at)) FROM (
    SELECT facts #>> '{data,after}' AS state, recorded_at,
        lead(recorded_at) OVER (PARTITION BY stream ORDER BY stream_seq) AS until
    FROM audit_event WHERE stream = ANY(%(streams)s::text[]) AND facts #> '{data,after}' IS NOT NULL
) step WHERE until IS NOT NULL GROUP BY state
"""

_APPROVAL_WAITS_SQL: Final = f"""
WITH waits AS MATERIALIZED (
    SELECT cr.roles, cr.seconds
    FROM {build_facts_sql(ApprovalFacts)} cr JOIN catalog_environment en ON en.id = cr.environment_id
    WHERE cr.given_at >= %(start)s AND cr.given_at < %(end)s
        AND {build_scope_sql("cr.number", "cr.given_at")}
)
SELECT coalesce(held.slug, ''), count(*),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY seconds) AS median,
    percentile_cont(0.9) WITHIN GROUP (ORDER BY seconds),
    coalesce((SELECT title FROM catalog_role WHERE slug = held.slug), held.slug, '')
FROM waits
    LEFT JOIN LATERAL unnest(waits.roles) held (slug) ON true
GROUP BY held.slug ORDER BY median DESC, held.slug
"""  # noqa: S608 -- interpolates only constants

# Gate results are overwritten by each evaluation. The statement of a "blocked" event keeps the
# verdicts of that time, so gates that passed later are counted too.
_BLOCKING_GATES_SQL: Final = f"""
WITH blocks AS MATERIALIZED (
    SELECT cr.number, cr.state, st.document, e.recorded_at, (
        SELECT later.recorded_at FROM audit_event later
        WHERE later.stream = e.stream AND later.stream_seq > e.stream_seq
            AND later.facts #> '{{data,after}}' IS NOT NULL
        ORDER BY later.stream_seq LIMIT 1
    ) AS until
    FROM audit_event e
        JOIN releases_changerequest cr
            ON cr.number = substring(e.stream FROM '^change-request/([0-9]{{1,18}})$')::bigint
        JOIN catalog_environment en ON en.id = cr.environment_id
        JOIN releases_statement st
            ON st.change_request_id = cr.number AND st.digest = e.facts #>> '{{data,statement_digest}}'
    WHERE e.type = '{ReleaseEvent.BLOCKED}' AND e.recorded_at >= %(start)s AND e.recorded_at < %(end)s
        AND {build_scope_sql("cr.number", "e.recorded_at")}
), requests AS (
    SELECT gate.name, number, bool_or(until IS NULL AND state = '{State.BLOCKED}') AS is_blocking,
        sum(date_part('epoch', coalesce(until, clock_timestamp()) - recorded_at)) AS seconds
    FROM blocks CROSS JOIN LATERAL (
        SELECT DISTINCT entry ->> 'gate' FROM jsonb_array_elements(document -> 'gates') entry
        WHERE entry ->> 'outcome' = ANY(%(blocking)s::text[])
    ) gate (name)
    GROUP BY gate.name, number
)
SELECT name, count(*), count(*) FILTER (WHERE is_blocking),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY seconds),
    (array_agg(number ORDER BY number DESC))[1:{MAX_EXAMPLES}]
FROM requests GROUP BY name ORDER BY count(*) DESC, name LIMIT {MAX_GATES}
"""  # noqa: S608 -- interpolates only constants


@dataclass(frozen=True)
class ApprovalWait:
    """The time from requesting an approval to receiving it, for approvers with one role."""

    role: str
    approvals: int
    median_seconds: float
    p90_seconds: float
    role_title: str


@dataclass(frozen=True)
class BlockingGate:
    """A gate that blocked change requests.

    Attributes:
        change_requests: How many requests it blocked in the period.
        still_blocked: How many of those it still blocks.
        median_seconds: The median time for which it blocked a request.
        latest: The numbers of the latest requests.
    """

    gate: str
    change_requests: int
    still_blocked: int
    median_seconds: float
    latest: Sequence[int]


def compute_phase_waits(numbers: Collection[int]) -> dict[str, float]:
    """Return the total seconds that the change requests spent in each category."""
    streams = [f"change-request/{number}" for number in numbers]
    spent = dict(fetch_rows(_TIME_IN_STATE_SQL, {"streams": streams}))
    return {
        category: sum(float(spent.get(str(state), 0)) for state in states)
        for category, states in WAIT_CATEGORIES.items()
        if numbers
    }


def compute_approval_waits(scope: ReportScope) -> list[ApprovalWait]:
    """Return the waits for approvals given in the period, slowest role first."""
    rows = fetch_with_custom_plan(_APPROVAL_WAITS_SQL, scope.parameters)
    return [ApprovalWait(*row) for row in rows]


def find_blocking_gates(scope: ReportScope) -> list[BlockingGate]:
    """Return the gates that blocked the most change requests in the period."""
    blocking = [str(verdict) for verdict in GateVerdict if not verdict.is_passing]
    rows = fetch_rows(_BLOCKING_GATES_SQL, {**scope.parameters, "blocking": blocking})
    return [BlockingGate(*row) for row in rows]
