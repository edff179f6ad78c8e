"""The deployed state of environments: the last successfully deployed version of each artifact.

A release changes only the artifacts it contains, so an environment's versions can come from several
releases of any age. Fully replaced deployments are marked (``Deployment.replaced_by``), so a long
history does not slow the queries.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from catalog.models import ArtifactKind, Environment
from catalog.models.quarantine import build_quarantines_sql
from common.db.raw_sql import fetch_rows
from deployments.live_state.verification import (
    MODEL_VERIFICATION_SQL,
    SOURCES_KEY,
    DigestVerificationStatus,
)

LEFT_UNKNOWN_STATE_SQL: Final = """(bad.state IN ('failed', 'errored') AND EXISTS (
    SELECT FROM deployments_deploymentstep s
    WHERE s.deployment_id = bad.id AND CASE bad.state
        WHEN 'errored' THEN s.verb <> 'plan' AND s.state IN ('done', 'failed')
        -- Skipped when the cluster could not even be asked.
        ELSE s.verb = 'put_back' AND s.state IN ('failed', 'skipped')
    END
))"""
"""An SQL condition: the deployment aliased as ``bad`` left the environment in an unknown state."""


def build_skipped_sql(deployment: str) -> str:
    """Return the condition that a deployment does not apply the artifact aliased as ``a``.

    Before version 0.6.0, a Kubernetes target listed only what it did apply.
    """
    return f"""(
        SELECT bool_or(s.record -> 'skipped' ? a.name) IS TRUE OR (
            a.kind <> 'image' AND bool_or(s.verb = 'verify' AND s.record ? 'artifacts') IS TRUE
            AND bool_or(s.record -> 'artifacts' ? a.name OR s.record -> 'uncompared' ? a.name) IS NOT TRUE
        )
        FROM deployments_deploymentstep s WHERE s.deployment_id = {deployment}.id
    )"""  # noqa: S608 -- callers pass an alias


def build_retired_at_sql(deployment: str) -> str:
    """Return when the artifact of the version ``v`` was first retired after a deployment, or null."""
    return f"""(
        SELECT min(retired_at) FROM releases_artifactretirement
        WHERE environment_id = {deployment}.environment_id AND artifact_id = v.artifact_id
            AND retired_at > {deployment}.started_at
    )"""  # noqa: S608 -- callers pass an alias


WAS_RETIRED_SQL: Final = f"""({build_retired_at_sql("d")} <= coalesce(
    %(at)s::timestamptz, (SELECT started_at FROM deployments_deployment WHERE id = %(before)s::bigint),
    'infinity'
)) IS TRUE"""  # noqa: S608 -- composed of constants
"""An SQL condition: ``v`` of the deployment ``d`` was retired by a time, before a deployment, or by now."""

_CONTENT_DIGESTS_SQL: Final = (
    "v.digest, r.content_digest, (SELECT content_digest FROM releases_release WHERE id = r.base_id)"
)
_EFFECTIVE_ITEMS_SQL: Final = f"""
SELECT d.id, d.environment_id, d.finished_at, d.change_request_id, r.version, r.id, r.content_digest,
    (
        SELECT bool_or(s.record ? '{SOURCES_KEY}') FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.state = 'done'
    ),
    EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.state = 'done'
          AND s.record -> 'artifacts' ? a.name
    ),
    {build_skipped_sql("d")},
    CASE WHEN NOT {WAS_RETIRED_SQL} THEN a.name END,
    a.kind, v.version, v.id, v.digest, d.state = 'succeeded',
    ARRAY({build_quarantines_sql(_CONTENT_DIGESTS_SQL, "r.project_id")}),
    EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.record -> 'uncompared' ? a.name
    ),
    {MODEL_VERIFICATION_SQL}, v.uri, ARRAY(SELECT jsonb_object_keys(v.platform_digests)), a.registry_name,
    cr.report_only,
    EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.record -> 'verified_digests' ? v.digest
    )
FROM unnest(%(environments)s::bigint[]) AS env (id)
CROSS JOIN LATERAL (
    SELECT * FROM (
        SELECT * FROM deployments_deployment WHERE environment_id = env.id AND replaced_by IS NULL
        UNION ALL
        SELECT * FROM deployments_deployment
        WHERE environment_id = env.id AND replaced_by >= %(before)s::bigint
    ) bad
    WHERE bad.id < %(before)s::bigint AND (bad.state = 'succeeded' OR {LEFT_UNKNOWN_STATE_SQL})
    OFFSET 0
) d
JOIN releases_changerequest cr ON cr.number = d.change_request_id
JOIN releases_release r ON r.id = cr.release_id
LEFT JOIN releases_releaseitem i ON i.release_id = r.id
LEFT JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
LEFT JOIN catalog_artifact a ON a.id = v.artifact_id
ORDER BY d.environment_id, d.id DESC, a.name
"""  # noqa: S608 -- composed of constants

_MAX_ID: Final = 2**63 - 1
"""Greater than any deployment ID."""

_LATEST_RELEASE_SQL: Final = """
SELECT env.id, newest.version, (
    SELECT count(*) FROM models_registry_finding f
    WHERE f.environment_id = env.id AND f.state = 'open'
)
FROM unnest(%(environments)s::bigint[]) AS env (id)
LEFT JOIN LATERAL (
    SELECT r.version || CASE WHEN cr.report_only THEN ' (report-only)'
        WHEN cardinality(cr.not_applied) > 0 THEN ' (items not applied)' ELSE '' END AS version
    FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN releases_release r ON r.id = cr.release_id
    WHERE d.environment_id = env.id AND d.state = 'succeeded'
    ORDER BY d.id DESC LIMIT 1
) newest ON true
"""


class _Item(NamedTuple):
    """One artifact of a deployment. A retired artifact and an empty release have a row without a name."""

    deployment: int
    environment: int
    finished_at: datetime
    number: int
    release: str
    release_id: int
    content_digest: str
    was_verified_by_sources: bool | None
    """None if the deployment was not verified at all."""
    was_compared: bool
    """Whether this artifact's workload was compared. Older steps do not record their artifacts."""
    was_skipped: bool
    """Whether the target did not apply the artifact."""
    artifact: str | None
    kind: str
    version: str
    version_id: int
    digest: str
    succeeded: bool
    """Whether the deployment succeeded. Otherwise it left an unknown state."""
    barred: list[str]
    """The digests of the version, its release and that release's base, if they are quarantined."""
    was_uncompared: bool
    """Whether the artifact arrived, even if no workload could be compared with it."""
    if_compared: str
    """The ``DigestVerificationStatus`` that a comparison of its workload amounts to."""
    uri: str
    platform_digests: list[str]
    registry_name: str
    report_only: bool
    was_verified_by_job: bool

    @property
    def was_verified(self) -> bool:
        return self.was_verified_by_sources is not None

    @property
    def was_applied(self) -> bool:
        """Without workloads to compare, a reported success covers the whole release."""
        is_listed = self.kind == ArtifactKind.IMAGE or self.was_compared or self.was_uncompared
        return not self.was_skipped and (is_listed or not self.was_verified)

    @property
    def is_certain(self) -> bool:
        """Whether the artifact is known to have been deployed."""
        return self.succeeded and self.was_applied

    @property
    def is_unknown(self) -> bool:
        """Whether the deployment left the artifact in an unknown state."""
        return not self.succeeded and not self.was_skipped


@dataclass(frozen=True, kw_only=True)
class DeployedVersion:
    """An artifact version that is deployed to an environment."""

    artifact: str
    kind: str
    version: str
    version_id: int
    digest: str
    release: str
    number: int
    verified: bool
    """Whether the workload was compared and its state has not become unknown since.

    Images are compared by digest, and models by URI and annotation. See ``verification`` for what
    that proves.
    """
    verification: DigestVerificationStatus
    """What pages and the API may claim."""
    uri: str
    platform_digests: tuple[str, ...] = ()
    registry_name: str = ""
    report_only: bool = False
    needs_sources: bool = False
    """Whether only snapshot sources have verified it."""
    deployment_id: int = 0
    since: datetime | None = None

    @property
    def display_name(self) -> str:
        return self.registry_name or self.artifact

    @property
    def digests(self) -> frozenset[str]:
        """The digests that a container of this version may report: the index's and each platform's."""
        return frozenset({self.digest, *self.platform_digests})

    def is_loaded_from(self, uri: str) -> bool:
        """Return whether a model server's URI is this version's. An S3 folder's URI gains a slash."""
        return uri in {self.uri, f"{self.uri}/"}


@dataclass(frozen=True, kw_only=True)
class UnknownDeploymentState:
    """A change request whose rollback failed or whose outcome is unknown."""

    number: int
    artifacts: tuple[str, ...]
    display_names: tuple[str, ...] = ()

    @property
    def sentence(self) -> str:
        """A user-facing explanation."""
        return (
            f"CR-{self.number} did not complete and may not have been fully rolled back, so the "
            f"state of these artifacts is unknown: {', '.join(self.display_names or self.artifacts)}. "
            "Deploy them again to resolve this."
        )


@dataclass(frozen=True, kw_only=True)
class DeployedState:
    """An environment's deployed state. ``release`` is the most recently deployed release."""

    release: str = ""
    release_id: int | None = None
    content_digest: str = ""
    number: int | None = None
    since: datetime | None = None
    verified: bool = False
    """Whether the running pods' digests were compared at deployment time."""
    runs: tuple[DeployedVersion, ...] = ()
    """One for each artifact: its last applied version, or else the one in ``not_applied``."""
    not_applied: tuple[DeployedVersion, ...] = ()
    """The items of the latest release that the target did not apply, and that were not deployed before."""
    doubts: tuple[UnknownDeploymentState, ...] = ()
    """Newest first. Covers only artifacts that have not been deployed successfully since."""
    barred: frozenset[str] = frozenset()
    """The quarantined digests among the deployed versions and the release."""
    retired: frozenset[int] = frozenset()
    """The IDs of the versions that these deployments included, and that were retired since."""
    is_partly_retired: bool = False
    """Whether the latest release has any of them."""

    @property
    def by_artifact(self) -> dict[str, DeployedVersion]:
        return {version.artifact: version for version in self.applied}

    @property
    def report_only(self) -> bool:
        """Whether any of the versions was deployed in report-only mode."""
        return any(run.report_only for run in self.runs)

    @property
    def applied(self) -> list[DeployedVersion]:
        """The approved artifacts that were deployed."""
        return [
            run for run in self.runs if run.verification != DigestVerificationStatus.NOT_APPLIED
        ]

    @property
    def items(self) -> list[DeployedVersion]:
        """The applied versions, then those that were not."""
        return [*self.applied, *self.not_applied]

    @property
    def verified_by_job(self) -> list[DeployedVersion]:
        """The versions whose files the pipeline job verified, and that were not observed."""
        return [
            run for run in self.runs if run.verification == DigestVerificationStatus.VERIFIED_BY_JOB
        ]

    @property
    def all_compared(self) -> bool:
        """Whether every approved artifact was deployed and compared by digest."""
        return {run.verification for run in self.items} == {DigestVerificationStatus.COMPARED}


EMPTY_DEPLOYED_STATE: Final = DeployedState()


def get_deployed_states(
    environments: Iterable[Environment],
) -> list[tuple[Environment, DeployedState]]:
    """Return each environment with its deployed state. Runs two queries for any number of them."""
    environment_list = list(environments)
    states = _load_states([environment.pk for environment in environment_list])
    return [
        (environment, states.get(environment.pk, EMPTY_DEPLOYED_STATE))
        for environment in environment_list
    ]


def get_deployed_state(
    environment_id: int, *, before: int | None = None, at: datetime | None = None
) -> DeployedState:
    """Return an environment's deployed state, optionally as of before a deployment. Runs one query.

    Args:
        at: ignore later retirements. The default is the start of that deployment.
    """
    return _load_states([environment_id], before, at).get(environment_id, EMPTY_DEPLOYED_STATE)


def get_latest_releases(environments: Iterable[int]) -> dict[int, tuple[str, int]]:
    """Return each environment's latest release, for display, and its number of open findings."""
    rows = fetch_rows(_LATEST_RELEASE_SQL, {"environments": list(environments)})
    return {environment: (release or "", findings) for environment, release, findings in rows}


def get_effective_deployments(
    environment_id: int, *, bound: Collection[str], since: int
) -> set[int]:
    """Return the IDs of the deployments that determine the environment's current state.

    Args:
        bound: the names of the artifacts that the target binds, if any.
        since: a deployment ID. Unbound artifacts last deployed before it are dropped.
    """
    items = _load_items([environment_id], None)
    newest = list(_determining_items(items))
    effective = {item.deployment for item in items[:1]}
    artifacts = {
        item.artifact
        for item in items
        if not bound
        or item.artifact in bound
        or item.registry_name in bound
        or item.deployment >= since
    }
    # A retained deployment would expose old versions of its other artifacts, so retain their latest
    # too.
    while more := {item.deployment for item in newest if item.artifact in artifacts} - effective:
        effective |= more
        artifacts |= {item.artifact for item in items if item.deployment in more}
    return effective


def _determining_items(items: Sequence[_Item]) -> Iterator[_Item]:
    """Yield, per artifact, the last item that applied it and the last that changed its certainty."""
    oldest_first = items[::-1]
    yield from {item.artifact: item for item in oldest_first if item.is_certain}.values()
    yield from {
        item.artifact: item for item in oldest_first if item.is_certain or item.is_unknown
    }.values()


def _load_items(
    environments: Sequence[int], before: int | None, at: datetime | None = None
) -> list[_Item]:
    params = {"environments": list(environments), "before": before or _MAX_ID, "at": at}
    return list(map(_Item._make, fetch_rows(_EFFECTIVE_ITEMS_SQL, params)))


def _load_states(
    environments: Sequence[int], before: int | None = None, at: datetime | None = None
) -> dict[int, DeployedState]:
    by_environment: dict[int, list[_Item]] = defaultdict(list)
    for item in _load_items(environments, before, at):
        by_environment[item.environment].append(item)
    return {environment: _build_state(items) for environment, items in by_environment.items()}


def _build_state(items: Sequence[_Item]) -> DeployedState:
    unknown_states = _find_unknown_states(items)
    succeeded = [item for item in items if item.succeeded]
    if not succeeded:
        return DeployedState(doubts=unknown_states)
    newest = succeeded[0]
    applied = [item for item in succeeded if not item.was_skipped]
    latest = {run.artifact: run for run in _latest_versions(applied, newest, unknown_states)}
    deployed = {run.version_id for run in latest.values()}
    skipped = [item for item in succeeded if item.was_skipped and item.version_id not in deployed]
    not_applied = {run.artifact: run for run in _latest_versions(skipped, newest, unknown_states)}
    runs = tuple(run for _, run in sorted((not_applied | latest).items()))
    release_digests = {*newest.barred} - {newest.digest}
    digests = {*release_digests, *(version.digest for version in runs)}
    return DeployedState(
        release=newest.release,
        release_id=newest.release_id,
        content_digest=newest.content_digest,
        number=newest.number,
        since=newest.finished_at,
        verified=newest.was_verified and not unknown_states,
        runs=runs,
        not_applied=tuple(not_applied.values()),
        doubts=unknown_states,
        barred=frozenset(digests & _quarantined_digests(succeeded)),
        is_partly_retired=any(
            item.kind and not item.artifact
            for item in succeeded
            if item.deployment == newest.deployment
        ),
        retired=frozenset(
            {item.version_id for item in items if item.kind and not item.artifact} - deployed
        ),
    )


def _quarantined_digests(items: Sequence[_Item]) -> set[str]:
    return {digest for item in items for digest in item.barred}


def _find_unknown_states(items: Sequence[_Item]) -> tuple[UnknownDeploymentState, ...]:
    """Return the deployments that left an artifact in an unknown state that has not been resolved since."""
    seen: set[str] = set()
    unknown_artifacts: dict[int, dict[str, str]] = {}
    for item in items:
        if item.artifact is None or item.artifact in seen:
            continue
        if item.is_certain:
            seen.add(item.artifact)
        elif item.is_unknown:
            unknown_artifacts.setdefault(item.number, {})[item.artifact] = (
                item.registry_name or item.artifact
            )
            seen.add(item.artifact)
    return tuple(
        UnknownDeploymentState(
            number=number, artifacts=tuple(artifacts), display_names=tuple(artifacts.values())
        )
        for number, artifacts in unknown_artifacts.items()
    )


def _latest_versions(
    items: Sequence[_Item], newest: _Item, unknown_states: Sequence[UnknownDeploymentState]
) -> Iterator[DeployedVersion]:
    seen: set[str] = set()
    unknown_artifacts = {artifact for unknown in unknown_states for artifact in unknown.artifacts}
    for item in items:
        was_skipped = item.deployment != newest.deployment and not item.was_applied
        if item.artifact is None or item.artifact in seen or was_skipped:
            continue
        seen.add(item.artifact)
        was_compared = item.was_compared or (item.was_applied and not item.was_uncompared)
        verified = item.was_verified and was_compared and item.artifact not in unknown_artifacts
        yield DeployedVersion(
            artifact=item.artifact,
            kind=item.kind,
            version=item.version,
            version_id=item.version_id,
            digest=item.digest,
            release=item.release,
            number=item.number,
            verified=verified,
            verification=_verification(
                item, is_compared=verified, is_unknown=item.artifact in unknown_artifacts
            ),
            uri=item.uri,
            platform_digests=tuple(item.platform_digests),
            registry_name=item.registry_name,
            report_only=item.report_only,
            needs_sources=bool(item.was_verified_by_sources),
            deployment_id=item.deployment,
            since=item.finished_at,
        )


def _verification(item: _Item, *, is_compared: bool, is_unknown: bool) -> DigestVerificationStatus:
    if item.was_skipped:
        return DigestVerificationStatus.NOT_APPLIED
    if item.was_verified_by_job and not is_compared and not is_unknown:
        return DigestVerificationStatus.VERIFIED_BY_JOB
    return (
        DigestVerificationStatus(item.if_compared)
        if is_compared
        else DigestVerificationStatus.NOT_COMPARED
    )
