"""Count deliveries: from the deployments, and from the entries that each change request left.

The four measures are DORA's (https://dora.dev/guides/dora-metrics-four-keys/). A change is counted where it
arrived; its time begins when its newest artifact was registered, which is when CI had built it.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final

from catalog.statement import rows_of
from releases.states import ChangeRequestState as State

MOST: Final = 2000
"""Change requests whose way is looked at, the newest."""
WHOSE: Final[Mapping[str, Collection[State]]] = {
    "people": (State.AWAITING_APPROVAL,),
    "machines": (State.CHECKING, State.QUEUED, State.DEPLOYING, State.VERIFYING),
    "blocked": (State.BLOCKED,),
    "calendar": (State.APPROVED, State.SCHEDULED),
}
"""For whom a change request waits in which state."""
KINDS: Final = ("software", "models")

_COUNTED: Final = """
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
_SPENT: Final = """
SELECT state, sum(extract(epoch FROM until - recorded_at)) FROM (
    SELECT facts #>> '{data,after}' AS state, recorded_at,
        lead(recorded_at) OVER (PARTITION BY stream ORDER BY stream_seq) AS until
    FROM audit_event WHERE stream = ANY(%(streams)s) AND facts #> '{data,after}' IS NOT NULL
) step WHERE until IS NOT NULL GROUP BY state
"""


@dataclass(frozen=True)
class Measures:
    """What was delivered in a time; None where there is nothing to measure.

    Attributes:
        deployments: changes that arrived.
        lead_seconds: the median from the build to the arrival.
        failure_rate: the part of the changes that failed, or were rolled back after they had arrived.
        restore_seconds: the median from the arrival of a change to its rollback.
        waited: seconds that all of them together waited, by for whom.
    """

    deployments: int = 0
    lead_seconds: float | None = None
    failure_rate: float | None = None
    restore_seconds: float | None = None
    waited: Mapping[str, float] = field(default_factory=dict)


def measured(
    projects: Collection[int], begins: datetime, ends: datetime, *, tier: str | None = None
) -> tuple[dict[str, Measures], dict[int, Measures]]:
    """Return the measures of everything, of software and of what holds models; and those of each project.

    At most four queries. Where the time went is not counted for each project.
    """
    asked = {
        "projects": list(projects),
        "begins": begins,
        "ends": ends,
        "tier": tier,
        "most": MOST,
    }
    found = {"all": Measures(), **{kind: Measures() for kind in KINDS}}
    by_project = {}
    for project, has_model, *counted, numbers in rows_of(_COUNTED, asked):
        if project is None:
            name = "all" if has_model is None else KINDS[bool(has_model)]
            found[name] = replace(_measures(*counted), waited=_waited(numbers or []))
        else:
            by_project[project] = _measures(*counted)
    return found, by_project


def _measures(arrived: int, tried: int, bad: int, lead: Any, restore: Any) -> Measures:
    return Measures(
        deployments=arrived,
        lead_seconds=None if lead is None else float(lead),
        failure_rate=bad / tried if tried else None,
        restore_seconds=None if restore is None else float(restore),
    )


def _waited(numbers: Collection[int]) -> dict[str, float]:
    if not numbers:
        return {}
    streams = [f"change-request/{number}" for number in numbers]
    spent = {state: float(seconds) for state, seconds in rows_of(_SPENT, {"streams": streams})}
    return {
        whose: sum(spent.get(str(state), 0.0) for state in states)
        for whose, states in WHOSE.items()
    }
