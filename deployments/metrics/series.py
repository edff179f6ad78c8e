"""Build metric time series from the ``metrics`` reports of deployed versions.

A value reported before a version was deployed is plotted at its deployment time. A later value is
plotted at its own time, if the version was still deployed.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from catalog.models import Artifact, Environment
from releases.models import Evidence
from releases.state_history.reader import find_artifact_history
from report_formats.discovery import get_evidence_kind

MAX_DEPLOYED_PERIODS: Final = 50
MAX_REPORTS: Final = 2000
"""Only the newest reports are read."""


@dataclass(frozen=True)
class DeployedPeriod:
    """The period in which a version was deployed."""

    at: datetime
    version: str
    version_id: int
    release: str
    number: int
    until: datetime | None = None


class MetricPoint(NamedTuple):
    """A metric value."""

    at: datetime
    value: float
    version: str


@dataclass(frozen=True)
class MetricSeries:
    """The time series of one metric."""

    name: str
    points: Sequence[MetricPoint]


def get_deployed_periods(environment: Environment, artifact: str) -> list[DeployedPeriod]:
    """Return the periods in which the artifact's versions were deployed, oldest first. Runs one query."""
    artifacts = Artifact.objects.filter(project=environment.project_id).named(artifact)
    periods = []
    for item in find_artifact_history(environment.pk, artifacts, MAX_DEPLOYED_PERIODS):
        state = item.state
        period = DeployedPeriod(
            at=state.finished_at or state.started_at,
            version=item.version.version,
            version_id=item.version_id,
            release=item.release_name,
            number=state.change_request_id or 0,
            until=item.ended_by.finished_at if item.ended_by else None,
        )
        periods.append(period)
    return periods[::-1]


def get_metric_series(
    environment: Environment, periods: Sequence[DeployedPeriod]
) -> list[MetricSeries]:
    """Return the time series, sorted by name. Runs one query.

    A version can be deployed to several environments, so reports for another ``environment`` are
    skipped.
    """
    reports: dict[int, list[tuple[datetime, dict[str, float]]]] = defaultdict(list)
    rows = Evidence.objects.filter(
        kind="metrics", artifact_version__in={period.version_id for period in periods}
    ).order_by("-id")
    newest = rows.values_list("artifact_version", "added_at", "facts")[:MAX_REPORTS]
    for version, at, facts in reversed(newest):
        if facts.get("environment", environment.name) in environment.names:
            reports[version].append((at, dict(_numeric_metrics(facts))))
    points: dict[str, list[MetricPoint]] = defaultdict(list)
    for period in periods:
        for at, values in _values_during(period, reports[period.version_id]):
            for name, value in values.items():
                points[name].append(MetricPoint(at, value, period.version))
    return [MetricSeries(name, metric_points) for name, metric_points in sorted(points.items())]


def _values_during(
    period: DeployedPeriod, reports: Iterable[tuple[datetime, dict[str, float]]]
) -> Iterator[tuple[datetime, dict[str, float]]]:
    before: dict[str, float] = {}
    later = []
    for at, values in reports:
        if at <= period.at:
            before |= values
        elif period.until is None or at < period.until:
            later.append((at, values))
    if before:
        yield period.at, before
    yield from later


def _numeric_metrics(facts: dict[str, object]) -> Iterator[tuple[str, float]]:
    for name, value in get_evidence_kind("metrics").shown(facts):  # type: ignore[arg-type]  # as it is stored
        if isinstance(value, int | float) and not isinstance(value, bool):
            yield name, float(value)
