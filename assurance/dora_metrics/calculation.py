"""Compute DORA metrics from deployments and audit events.

See https://dora.dev/guides/dora-metrics-four-keys/. A change counts in the environment it was
deployed to. Lead time starts when CI registered the release's newest artifact.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final

from common.db.raw_sql import fetch_rows
from releases.states import ChangeRequestState as State

MAX_CHANGE_REQUESTS: Final = 2000
"""Waiting time is computed from at most this many of the latest change requests."""
WAIT_CATEGORIES: Final[Mapping[str, Collection[State]]] = {
    "people": (State.AWAITING_APPROVAL,),
    "machines": (State.CHECKING, State.QUEUED, State.DEPLOYING, State.VERIFYING),
    "blocked": (State.BLOCKED,),
    "calendar": (State.APPROVED, State.SCHEDULED),
}
"""Change request states by waiting-time category."""
RELEASE_KINDS: Final = ("software", "models")

_METRICS_SQL: Final = """
WITH ended AS (
    SELECT d.state, d.finished_at, cr.number, cr.kind, cr.state AS request, cr.deployed_at, cr.state_since,
        cr.project_id,
        (SELECT max(v.registered_at) FROM releases_releaseitem i
         JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
         WHERE i.release_id = cr.release_id) AS built_at,
        EXISTS (SELECT FROM releases_releaseitem i
         JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
         JOIN catalog_artifact a ON a.id = v.artifact_id AND a.kind = 'model'
         WHERE i.release_id = cr.release_id) AS has_model
    FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN catalog_environment e ON e.id = d.environment_id
    WHERE d.finished_at >= %(begins)s AND d.finished_at < %(ends)s
      AND cr.project_id = ANY(%(projects)s::bigint[])
      AND (%(tier)s::text IS NULL OR e.tier = %(tier)s)
)
SELECT project_id, has_model,
    count(*) FILTER (WHERE state = 'succeeded' AND kind <> 'rollback'),
    count(*) FILTER (WHERE kind <> 'rollback'),
    count(*) FILTER (WHERE kind <> 'rollback' AND (state <> 'succeeded' OR request = 'rolled_back')),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY extract(epoch FROM finished_at - built_at))
        FILTER (WHERE state = 'succeeded' AND kind <> 'rollback'),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY extract(epoch FROM state_since - deployed_at))
        FILTER (WHERE request = 'rolled_back' AND state = 'succeeded'),
    (array_agg(number ORDER BY number DESC) FILTER (WHERE state = 'succeeded'))[1:%(most)s]
FROM ended GROUP BY GROUPING SETS ((has_model), (project_id), ())
"""
_TIME_IN_STATE_SQL: Final = """
SELECT state, sum(extract(epoch FROM until - recorded_at)) FROM (
    SELECT facts #>> '{data,after}' AS state, recorded_at,
        lead(recorded_at) OVER (PARTITION BY stream ORDER BY stream_seq) AS until
    FROM audit_event WHERE stream = ANY(%(streams)s) AND facts #> '{data,after}' IS NOT NULL
) step WHERE until IS NOT NULL GROUP BY state
"""


@dataclass(frozen=True)
class DoraMetrics:
    """DORA metrics for a period. A value is None if there is no data.

    Attributes:
        deployments: The number of successful deployments, excluding rollbacks.
        lead_seconds: The median time from build to deployment.
        failure_rate: The share of changes that failed or were rolled back.
        restore_seconds: The median time from deployment to rollback.
        waited: Total seconds spent waiting, by category.
    """

    deployments: int = 0
    lead_seconds: float | None = None
    failure_rate: float | None = None
    restore_seconds: float | None = None
    waited: Mapping[str, float] = field(default_factory=dict)


def compute_dora_metrics(
    projects: Collection[int], start: datetime, end: datetime, *, tier: str | None = None
) -> tuple[dict[str, DoraMetrics], dict[int, DoraMetrics]]:
    """Return metrics by release kind (all, software, models) and by project.

    Runs at most four queries. Waiting time is not computed per project.
    """
    params = {
        "projects": list(projects),
        "begins": start,
        "ends": end,
        "tier": tier,
        "most": MAX_CHANGE_REQUESTS,
    }
    by_kind = {"all": DoraMetrics(), **{kind: DoraMetrics() for kind in RELEASE_KINDS}}
    by_project = {}
    for project, has_model, *aggregates, numbers in fetch_rows(_METRICS_SQL, params):
        if project is None:
            name = "all" if has_model is None else RELEASE_KINDS[bool(has_model)]
            by_kind[name] = replace(
                _build_metrics(*aggregates), waited=_compute_wait_times(numbers or [])
            )
        else:
            by_project[project] = _build_metrics(*aggregates)
    return by_kind, by_project


def _build_metrics(
    succeeded: int, attempted: int, failed: int, lead: Any, restore: Any
) -> DoraMetrics:
    return DoraMetrics(
        deployments=succeeded,
        lead_seconds=None if lead is None else float(lead),
        failure_rate=failed / attempted if attempted else None,
        restore_seconds=None if restore is None else float(restore),
    )


def _compute_wait_times(numbers: Collection[int]) -> dict[str, float]:
    if not numbers:
        return {}
    streams = [f"change-request/{number}" for number in numbers]
    spent = {
        state: float(seconds)
        for state, seconds in fetch_rows(_TIME_IN_STATE_SQL, {"streams": streams})
    }
    return {
        category: sum(spent.get(str(state), 0.0) for state in states)
        for category, states in WAIT_CATEGORIES.items()
    }
