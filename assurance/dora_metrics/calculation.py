"""Compute DORA metrics from deployment outcomes.

See https://dora.dev/guides/dora-metrics-four-keys/. A change counts in the environment it was
deployed to. Lead time starts when CI registered the release's newest artifact.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from assurance.dora_metrics.outcomes import OUTCOMES_SQL
from assurance.dora_metrics.scope import ReportScope
from common.db.raw_sql import fetch_with_custom_plan

MAX_CHANGE_REQUESTS: Final = 2000
"""Waiting time is computed from at most this many of the latest change requests."""
RELEASE_KINDS: Final = ("software", "models")

_VALUES_SQL: Final = """
    count(*) FILTER (WHERE is_change AND succeeded),
    count(*) FILTER (WHERE is_change),
    count(*) FILTER (WHERE is_change AND has_failed),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY lead) FILTER (WHERE is_change),
    percentile_cont(0.5) WITHIN GROUP (ORDER BY restore) FILTER (WHERE is_change)
"""
# Bucket 0 is the previous period, which is not grouped by bucket or project.
_METRICS_SQL: Final = f"""
WITH deployments AS MATERIALIZED (
    SELECT number, project_id, has_model, succeeded, lead, restore, outcome <> 'succeeded' AS has_failed,
        kind <> 'rollback' AS is_change, width_bucket(finished_at, %(edges)s::timestamptz[]) AS bucket
    FROM ({OUTCOMES_SQL}) outcomes
)
SELECT true, bucket, project_id, has_model, {_VALUES_SQL},
    CASE WHEN bucket IS NULL AND project_id IS NULL THEN ARRAY(
        SELECT number FROM deployments latest
        WHERE bucket > 0 AND succeeded AND has_model = coalesce(deployments.has_model, has_model)
        ORDER BY number DESC LIMIT %(most)s
    ) ELSE '{{}}' END
FROM deployments WHERE bucket > 0 GROUP BY GROUPING SETS ((bucket), (project_id), (has_model), ())
UNION ALL
SELECT false, NULL, NULL, has_model, {_VALUES_SQL}, '{{}}'
FROM deployments WHERE bucket = 0 GROUP BY ROLLUP (has_model)
"""  # noqa: S608 -- interpolates only constants


@dataclass(frozen=True)
class DoraMetrics:
    """DORA metrics for a period. A value is None if there is no data. Rollbacks are not counted.

    Attributes:
        days: The length of the period.
        deployments: The number of successful deployments.
        attempts: The number of finished deployments.
        failures: The number of those that failed, were rolled back or needed an emergency change.
        lead_seconds: The median time from build to deployment.
        restore_seconds: The median time from a failure's deployment to its rollback or fix.
        change_requests: The numbers of the latest deployed change requests, including rollbacks.
            Only in ``DoraReport.by_kind``.
    """

    days: float
    deployments: int = 0
    attempts: int = 0
    failures: int = 0
    lead_seconds: float | None = None
    restore_seconds: float | None = None
    change_requests: Sequence[int] = field(default=(), repr=False)

    @property
    def per_day(self) -> float:
        return self.deployments / self.days

    @property
    def failure_rate(self) -> float | None:
        return self.failures / self.attempts if self.attempts else None


@dataclass(frozen=True)
class DoraReport:
    """DORA metrics for a period and the one before it.

    Attributes:
        by_kind: The metrics of ``all`` releases, ``software`` and releases with ``models``.
        previous: The same for the previous period.
        by_project: The metrics of each project that has deployments, by ID.
        trend: Each bucket of the period with its metrics, oldest first.
    """

    by_kind: Mapping[str, DoraMetrics]
    previous: Mapping[str, DoraMetrics]
    by_project: Mapping[int, DoraMetrics]
    trend: Sequence[tuple[ReportScope, DoraMetrics]]


def compute_dora_report(scope: ReportScope) -> DoraReport:
    """Return the report. Runs one query."""
    buckets = scope.buckets
    parameters = {
        **scope.parameters,
        "start": scope.previous.start,
        "edges": [bucket.start for bucket in buckets],
        "most": MAX_CHANGE_REQUESTS,
    }
    by_kind = dict.fromkeys(("all", *RELEASE_KINDS), DoraMetrics(scope.days))
    previous = dict(by_kind)
    by_project = {}
    trend = [(bucket, DoraMetrics(bucket.days)) for bucket in buckets]
    rows = fetch_with_custom_plan(_METRICS_SQL, parameters)
    for is_current, position, project, has_model, *values in rows:
        if position is None and project is None:
            kind = "all" if has_model is None else RELEASE_KINDS[has_model]
            (by_kind if is_current else previous)[kind] = DoraMetrics(scope.days, *values)
        elif project is not None:
            by_project[project] = DoraMetrics(scope.days, *values)
        else:
            bucket = buckets[position - 1]
            trend[position - 1] = (bucket, DoraMetrics(bucket.days, *values))
    return DoraReport(by_kind, previous, by_project, trend)
