"""Everything that runs, or may run, in environments, with its current reports."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from dataclasses import fields as get_fields
from datetime import datetime
from itertools import groupby
from operator import itemgetter
from typing import Any, Final, NamedTuple, Self

import orjson

from catalog.models import Environment
from common.db.arrays import format_ids
from common.db.raw_sql import fetch_rows
from deployments.live_state.deployed_state import UnknownDeploymentState
from deployments.models import UNFINISHED, DeploymentState
from deployments.models.inventory import Observation
from deployments.observation.display import NOT_OBSERVED_YET_MESSAGE
from deployments.observation.polling import get_polled_kinds
from deployments.status.unregistered import UNREGISTERED_MESSAGE, may_run_unregistered
from releases.models import AttemptOutcome
from releases.models.inventory import INDEX_FORMAT, INDEXED_KINDS
from releases.state_history.reader import find_current_items
from report_formats.facts.listed_packages import SCANNERS_UNKNOWN

_DEPLOYMENT_STATES: Final[Mapping[str, str]] = {
    AttemptOutcome.RUNNING: DeploymentState.RUNNING.value,
    AttemptOutcome.SUCCEEDED: DeploymentState.SUCCEEDED.value,
    AttemptOutcome.FAILED: DeploymentState.FAILED.value,
    AttemptOutcome.UNKNOWN: DeploymentState.ERRORED.value,
}

# A finding about pods has their digests, one about a workload's spec has its image, and one about a
# polled target has the version. A tag identifies no content.
_DRIFT_SQL: Final = """
SELECT f.environment_id, coalesce(f.facts ->> 'artifact', ''), f.sentence, f.found_at, (
    SELECT json_agg(json_build_array(known.id, known.version, known.digest)) FROM (
        SELECT DISTINCT ON (v.digest) v.id, v.version, v.digest
        FROM catalog_artifact a JOIN catalog_artifactversion v ON v.artifact_id = a.id
        WHERE a.project_id = f.project_id AND a.name = f.facts ->> 'artifact' AND (
            v.digest = ANY(ARRAY(SELECT jsonb_array_elements_text(f.facts -> 'digests')))
            OR v.digest = split_part(f.facts ->> 'image', '@', 2) OR v.version = f.facts ->> 'version'
        )
        ORDER BY v.digest, v.id
    ) known
)
FROM models_registry_finding f
WHERE f.environment_id = ANY(%(environments)s::bigint[]) AND f.state <> 'settled' AND f.model_id IS NULL
    AND (f.facts ? 'artifact' OR f.kind = 'unbound')
ORDER BY f.id
"""

_REPORT_COLUMNS: Final = f"""e.id, e.kind, e.name, e.named_by, e.added_at, e.valid_until,
    CASE WHEN e.kind = 'vulnerabilities' AND e.outcome = 'pass' AND e.facts ? '{SCANNERS_UNKNOWN}'
        THEN '{SCANNERS_UNKNOWN}' ELSE e.outcome END AS outcome,
    (SELECT is_complete FROM releases_indexedreport WHERE evidence_id = e.id AND format >= {INDEX_FORMAT})
        AS is_complete,
    e.release_id IS NOT NULL AS is_about_release,
    CASE WHEN e.kind = 'sarif' THEN (
        SELECT bool_and((
            SELECT starts_with(name, 'CVE-') FROM releases_vulnerability WHERE id = f.vulnerability_id
        ))
        FROM releases_reportfinding f WHERE f.evidence_id = e.id
    ) END AS has_only_cves"""  # noqa: S608 -- composed of constants
_KINDS: Final = ", ".join(f"'{kind}'" for kind in (*INDEXED_KINDS, "vex"))
# Selects the same reports as ``releases.evidence.current_reports.group_by_version``.
_VERSION_REPORTS_SQL: Final = f"""
    SELECT {_REPORT_COLUMNS} FROM catalog_artifactversion v
    JOIN catalog_artifactversion label ON label.digest = v.digest AND label.artifact_id + 0 = v.artifact_id
    JOIN releases_evidence e ON e.artifact_version_id = label.id
    WHERE v.id = wanted.id AND e.replaced_by_id IS NULL AND e.kind IN ({_KINDS})
        AND (label.id = v.id OR e.spans_labels OR NOT EXISTS (
            SELECT FROM releases_evidence own
            WHERE own.artifact_version_id = v.id AND own.kind = e.kind AND own.replaced_by_id IS NULL
                AND NOT own.spans_labels
        ))
    OFFSET 0
"""  # noqa: S608 -- composed of constants
_REPORTS_SQL: Final = f"""
SELECT wanted.id, report.* FROM unnest(%(versions)s::bigint[]) AS wanted (id)
CROSS JOIN LATERAL ({_VERSION_REPORTS_SQL}) report
UNION ALL
SELECT e.release_id, {_REPORT_COLUMNS} FROM releases_evidence e
WHERE e.release_id = ANY(%(releases)s::bigint[]) AND e.replaced_by_id IS NULL AND e.kind IN ({_KINDS})
"""  # noqa: S608 -- composed of constants


class Doubt(NamedTuple):
    """A reason why the inventory cannot be certain."""

    code: str
    message: str


class Location(NamedTuple):
    """An environment."""

    id: int
    project_id: int
    project: str
    name: str
    tier: str


class Report(NamedTuple):
    """A current report about a running artifact."""

    id: int
    kind: str
    name: str
    named_by: str
    added_at: datetime
    valid_until: datetime | None
    outcome: str
    """``SCANNERS_UNKNOWN`` for a scan that passed without showing that it rules anything out."""
    is_complete: bool | None
    """None until the report is indexed in the current format. Entries in an older one can be read."""
    is_about_release: bool
    has_only_cves: bool | None = None
    """For a SARIF report that lists vulnerabilities: whether each has a CVE ID."""

    @property
    def counts_as(self) -> str:
        """Its kind. A SARIF report that lists vulnerabilities is a vulnerability scan."""
        return self.kind if self.has_only_cves is None else "vulnerabilities"


@dataclass(slots=True, eq=False)
class RunningArtifact:
    """An artifact version in an environment. Without a version, it stands for an unidentified workload."""

    location: Location
    artifact: str = ""
    version_id: int | None = None
    version: str = ""
    digest: str = ""
    deployment_id: int | None = None
    """None if it was observed in the cluster without having been deployed."""
    number: int | None = None
    release_id: int | None = None
    arrived_at: datetime | None = None
    state: str = ""
    doubts: tuple[Doubt, ...] = ()
    """Why something else may be running."""
    reports: Sequence[Report] = ()
    observation: str = ""
    """The ``Observation`` that confirmed it, if any."""

    @classmethod
    def from_fields(cls, location: Location, fields: Mapping[str, Any]) -> Self:
        """Return the artifact of an ``InventoryEntry``."""
        item = cls(location, *(fields[name] for name in STORED_FIELDS))
        item.doubts = tuple(map(Doubt._make, fields["doubts"]))
        item.reports = [
            Report(
                pk,
                kind,
                name,
                named_by,
                datetime.fromisoformat(added),
                until and datetime.fromisoformat(until),
                *rest,
            )
            for pk, kind, name, named_by, added, until, *rest in fields["reports"]
        ]
        return item

    def to_fields(self) -> dict[str, Any]:
        """Return the fields of its ``InventoryEntry``."""
        return {name: getattr(self, name) for name in STORED_FIELDS} | {
            "doubts": list(map(list, self.doubts)),
            "reports": orjson.loads(orjson.dumps(list(map(list, self.reports)))),
        }

    @property
    def scanned_at(self) -> datetime | None:
        """When the newest vulnerability scan was uploaded."""
        return self._get_newest("vulnerabilities")

    @property
    def sbom_at(self) -> datetime | None:
        """When the newest SBOM was uploaded."""
        return self._get_newest("sbom")

    def _get_newest(self, kind: str) -> datetime | None:
        newest = None
        for report in self.reports:
            if report.counts_as == kind and (newest is None or report.added_at > newest):
                newest = report.added_at
        return newest


STORED_FIELDS: Final = tuple(field.name for field in get_fields(RunningArtifact)[1:])


def doubt_live_state(reason: str) -> Doubt:
    """Return the doubt about an environment that is not being observed."""
    return Doubt("live_state_unknown", f"Live state unknown: {reason}")


def get_artifacts_in(environments: Sequence[Environment]) -> list[RunningArtifact]:
    """Return the running artifacts of environments from ``with_live_status``. Runs three queries."""
    parameters = {"environments": format_ids(environment.pk for environment in environments)}
    items = _group(_load_items(environments))
    drift = _group(fetch_rows(_DRIFT_SQL, parameters))
    running: list[RunningArtifact] = []
    for environment in environments:
        project = environment.project
        location = Location(
            environment.pk, project.pk, project.slug, environment.name, environment.tier
        )
        deployed = list(_iter_deployed(location, items.get(location.id, ())))
        _apply_snapshot(environment, deployed)
        _apply_unregistered(environment, location, deployed)
        running += _apply_drift(location, deployed, drift.get(location.id, ()))
    attach_reports(running)
    return running


def _load_items(environments: Sequence[Environment]) -> list[tuple[Any, ...]]:
    """Return the environment's ID and the first fields of ``RunningArtifact``, by name and newest first."""
    rows = []
    for item in find_current_items([environment.pk for environment in environments]):
        version, state = item.version, item.state
        rows.append((
            item.environment_id, version.artifact.name, version.pk, version.version, version.digest,
            state.deployment_id, state.change_request_id, item.release_id,
            state.finished_at or state.started_at, _DEPLOYMENT_STATES[state.outcome],
        ))  # fmt: skip
    return sorted(rows, key=itemgetter(1))


def _group(rows: Sequence[tuple[Any, ...]]) -> Mapping[int, Sequence[tuple[Any, ...]]]:
    groups = defaultdict(list)
    for row in rows:
        groups[row[0]].append(row[1:])
    return groups


def _iter_deployed(
    location: Location, items: Sequence[tuple[Any, ...]]
) -> Iterator[RunningArtifact]:
    """Yield each artifact's last deployed version, and later ones that may have replaced it."""
    for name, attempts in groupby(items, itemgetter(0)):
        by_digest: dict[str, RunningArtifact] = {}
        doubts: tuple[Doubt, ...] = ()
        for row in attempts:
            item = RunningArtifact(location, *row)
            by_digest[item.digest] = item
            if item.state == DeploymentState.SUCCEEDED:
                break
            if item.state not in UNFINISHED:
                unknown = UnknownDeploymentState(number=item.number or 0, artifacts=(name,))
                doubts += (Doubt("deployment_state_unknown", unknown.sentence),)
        for item in by_digest.values():
            item.doubts = doubts
            yield item


def _apply_snapshot(environment: Environment, deployed: Sequence[RunningArtifact]) -> None:
    """Add a doubt if the target is observed, and its last snapshot does not show it."""
    target = getattr(environment, "target", None)
    is_polled = target is not None and (
        target.reported_until or target.executor in get_polled_kinds()
    )
    if target is None or not (is_polled or target.cluster_id):
        return
    snapshot = vars(environment)["live_status"]["snapshot"] or {"is_known": False, "why_not": ""}
    for item in deployed:
        if snapshot["is_known"]:
            item.observation = Observation.POLLING if is_polled else Observation.WATCHER
        else:
            reason = snapshot["why_not"] or NOT_OBSERVED_YET_MESSAGE
            item.doubts = (doubt_live_state(reason), *item.doubts)


def _apply_unregistered(
    environment: Environment, location: Location, deployed: list[RunningArtifact]
) -> None:
    if not deployed and may_run_unregistered(environment, []):
        deployed.append(RunningArtifact(location))
    for item in deployed:
        if may_run_unregistered(environment, [item.arrived_at]):
            item.doubts += (Doubt("deployment_state_unknown", UNREGISTERED_MESSAGE),)


def _apply_drift(
    location: Location, running: list[RunningArtifact], findings: Sequence[tuple[Any, ...]]
) -> list[RunningArtifact]:
    """Add the watcher's findings as doubts, and the registered versions that it saw running."""
    for artifact, sentence, found_at, observed in findings:
        digests = {item.digest for item in running if item.artifact == artifact}
        running += [
            RunningArtifact(location, artifact, pk, version, digest, arrived_at=found_at)
            for pk, version, digest in observed or ()
            if digest not in digests
        ]
        if not digests and not observed:
            running.append(RunningArtifact(location, artifact))
        for item in running:
            if item.artifact == artifact:
                item.doubts += (Doubt("drift", sentence),)
    return running


def attach_reports(running: Sequence[RunningArtifact]) -> None:
    parameters = {
        "versions": format_ids(item.version_id for item in running),
        "releases": format_ids(item.release_id for item in running),
    }
    of_version: dict[int | None, list[Report]] = defaultdict(list)
    of_release: dict[int | None, list[Report]] = defaultdict(list)
    for row in fetch_rows(_REPORTS_SQL, parameters, binary=True):
        report = Report._make(row[1:])
        (of_release if report.is_about_release else of_version)[row[0]].append(report)
    for item in running:
        item.reports = sorted(of_version[item.version_id]) + sorted(of_release[item.release_id])
