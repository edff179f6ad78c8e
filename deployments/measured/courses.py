"""The course of each metric: from ``metrics`` reports about the versions that ran there.

What CI measured before a version came counts from the moment at which it came. What a monitor sends later
about the same version counts when it was sent, as long as the version ran there.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from catalog.models import Environment
from deployments.models import Deployment, DeploymentState
from releases.models import Evidence
from releases.parsers.known import kind_named

MOST_ARRIVALS: Final = 50
MOST_REPORTS: Final = 2000
"""The newest ones."""


@dataclass(frozen=True)
class Arrival:
    """A version that came with a release, and until when it was there."""

    at: datetime
    version: str
    version_id: int
    release: str
    number: int
    until: datetime | None = None


class Point(NamedTuple):
    """One value."""

    at: datetime
    value: float
    version: str


@dataclass(frozen=True)
class Course:
    """One metric over time."""

    name: str
    points: Sequence[Point]


def arrivals_of(environment: Environment, artifact: str) -> list[Arrival]:
    """Return when versions of the artifact came, the oldest first; one query."""
    rows = (
        Deployment.objects.filter(
            environment=environment,
            state=DeploymentState.SUCCEEDED,
            change_request__release__items__artifact_version__artifact__name=artifact,
        )
        .order_by("-finished_at")
        .values_list(
            "finished_at",
            "change_request__release__items__artifact_version__version",
            "change_request__release__items__artifact_version_id",
            "change_request__release__version",
            "change_request_id",
        )[:MOST_ARRIVALS]
    )
    found: list[Arrival] = []
    until = None
    for at, version, version_id, release, number in rows:
        if at is not None:  # a deployment that succeeded has ended
            found.append(Arrival(at, version, version_id, release, number, until))
            until = at
    return found[::-1]


def courses_of(environment: Environment, arrivals: Sequence[Arrival]) -> list[Course]:
    """Return the metrics by name; one query.

    A version may run in several environments: a report whose ``environment`` names another one is left out.
    """
    reports: dict[int, list[tuple[datetime, dict[str, float]]]] = defaultdict(list)
    rows = Evidence.objects.filter(
        kind="metrics", artifact_version__in={each.version_id for each in arrivals}
    ).order_by("-id")
    newest = rows.values_list("artifact_version", "added_at", "facts")[:MOST_REPORTS]
    for version, at, facts in reversed(newest):
        if facts.get("environment", environment.name) in environment.names:
            reports[version].append((at, dict(_numbers(facts))))
    points: dict[str, list[Point]] = defaultdict(list)
    for arrival in arrivals:
        for at, values in _while_there(arrival, reports[arrival.version_id]):
            for name, value in values.items():
                points[name].append(Point(at, value, arrival.version))
    return [Course(name, found) for name, found in sorted(points.items())]


def _while_there(
    arrival: Arrival, reports: Iterable[tuple[datetime, dict[str, float]]]
) -> Iterator[tuple[datetime, dict[str, float]]]:
    before: dict[str, float] = {}
    later = []
    for at, values in reports:
        if at <= arrival.at:
            before |= values
        elif arrival.until is None or at < arrival.until:
            later.append((at, values))
    if before:
        yield arrival.at, before
    yield from later


def _numbers(facts: dict[str, object]) -> Iterator[tuple[str, float]]:
    for name, value in kind_named("metrics").shown(facts):  # type: ignore[arg-type]  # as it is stored
        if isinstance(value, int | float) and not isinstance(value, bool):
            yield name, float(value)
