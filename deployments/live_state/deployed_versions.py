"""Load the ``DeployedState`` of environments from their stored history."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from datetime import datetime
from operator import itemgetter
from typing import Final, NamedTuple

from catalog.models import ArtifactKind, Environment
from catalog.models.quarantine import build_quarantines_sql
from common.db.raw_sql import fetch_rows
from deployments.live_state.deployed_state import (
    EMPTY_DEPLOYED_STATE,
    DeployedArtifact,
    DeployedState,
    UnknownDeploymentState,
)
from deployments.live_state.verification import (
    MODEL_VERIFICATION_SQL,
    SOURCES_KEY,
    DigestVerificationStatus,
)
from releases.models import AttemptOutcome
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.state_history.catch_up import build_is_behind_sql, read_current

_CONTENT_DIGESTS_SQL: Final = (
    "v.digest, r.content_digest, (SELECT content_digest FROM releases_release WHERE id = r.base_id)"
)
_MAX_ID: Final = 2**63 - 1
"""Greater than any ID."""

# `bound` is the first state that is too late. The items of the last success are read even if they ended.
_ITEMS_SQL: Final = f"""
SELECT env.id, bound.is_behind, item.*
FROM unnest(%(environments)s::bigint[]) AS env (id)
CROSS JOIN LATERAL (
    SELECT {build_is_behind_sql("env.id")} AS is_behind, least({_MAX_ID}, (
        SELECT id FROM releases_environmentstate
        WHERE environment_id = env.id AND deployment_id >= %(before)s::bigint ORDER BY deployment_id LIMIT 1
    ), (
        SELECT min(id + 0) FROM releases_environmentstate
        WHERE %(at)s::timestamptz IS NOT NULL AND environment_id = env.id
            AND coalesce(finished_at, 'infinity') > %(at)s::timestamptz
    )) AS id OFFSET 0
) bound
LEFT JOIN LATERAL (
    SELECT s.deployment_id, s.finished_at, s.change_request_id, r.version, r.id, r.content_digest,
        steps.by_sources, steps.was_compared IS TRUE, i.is_applied,
        (i.ended_by_id < bound.id) IS TRUE,
        a.name, a.kind, v.version, v.id, v.digest, s.outcome,
        ARRAY({build_quarantines_sql(_CONTENT_DIGESTS_SQL, "r.project_id")}), steps.was_uncompared IS TRUE,
        {MODEL_VERIFICATION_SQL}, v.uri, ARRAY(SELECT jsonb_object_keys(v.platform_digests)), a.registry_name,
        cr.report_only, steps.by_job IS TRUE AND NOT EXISTS (
            SELECT FROM releases_environmentstate WHERE environment_id = env.id AND outcome = ''
                AND cause = 'unregistered' AND id > s.id AND id < bound.id
        ), coalesce(cr.undoes_id, cr.takes_back_id)
    FROM (
        SELECT * FROM releases_stateitem WHERE environment_id = env.id AND ended_by_id IS NULL
        UNION ALL
        SELECT * FROM releases_stateitem WHERE environment_id = env.id AND ended_by_id >= bound.id
        UNION ALL
        SELECT * FROM releases_stateitem WHERE ended_by_id < bound.id AND state_id = (
            SELECT id FROM releases_environmentstate
            WHERE environment_id = env.id AND outcome = 'succeeded' AND id < bound.id ORDER BY id DESC LIMIT 1
        )
    ) i
    JOIN releases_environmentstate s ON s.id = i.state_id
    CROSS JOIN LATERAL (SELECT s.deployment_id AS id, s.started_at) d
    JOIN releases_changerequest cr ON cr.number = s.change_request_id
    JOIN releases_release r ON r.id = cr.release_id
    JOIN catalog_artifactversion v ON v.id = i.version_id
    JOIN catalog_artifact a ON a.id = i.artifact_id
    CROSS JOIN LATERAL (
        SELECT bool_or(record ? '{SOURCES_KEY}') FILTER (WHERE verb = 'verify' AND state = 'done')
                AS by_sources,
            bool_or(verb = 'verify' AND state = 'done' AND record -> 'artifacts' ? a.name) AS was_compared,
            bool_or(record -> 'uncompared' ? a.name) AS was_uncompared,
            bool_or(record -> 'verified_digests' ? v.digest) AS by_job
        FROM deployments_deploymentstep WHERE deployment_id = d.id
    ) steps
    WHERE i.state_id < bound.id OFFSET 0
) item ON true
ORDER BY env.id, item.deployment_id DESC, item.name
"""  # noqa: S608 -- composed of constants


class _Item(NamedTuple):
    """One artifact of a deployment. An environment without any has one row of nulls."""

    environment: int
    is_behind: bool
    deployment: int
    finished_at: datetime
    number: int
    release: str
    release_id: int
    content_digest: str
    was_verified_by_sources: bool | None
    """None if the deployment was not verified at all."""
    was_compared: bool
    """Whether this artifact's workload was compared. Older steps do not record their artifacts."""
    is_applied: bool
    has_ended: bool
    artifact: str
    kind: str
    version: str
    version_id: int
    digest: str
    outcome: str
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
    undoes: int | None

    @property
    def digests(self) -> tuple[str, ...]:
        return (self.digest, *self.platform_digests)

    @property
    def was_verified(self) -> bool:
        return self.was_verified_by_sources is not None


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
        at: also ignore everything that finished after this time.
    """
    return _load_states([environment_id], before, at).get(environment_id, EMPTY_DEPLOYED_STATE)


def _load_states(
    environments: Sequence[int], before: int | None = None, at: datetime | None = None
) -> dict[int, DeployedState]:
    params = {"environments": list(environments), "before": before or _MAX_ID, "at": at}
    rows = read_current(lambda: fetch_rows(_ITEMS_SQL, params), itemgetter(0, 1))
    by_environment: dict[int, list[_Item]] = defaultdict(list)
    for item in map(_Item._make, rows):
        if item.deployment:
            by_environment[item.environment].append(item)
    return {environment: _build_state(items) for environment, items in by_environment.items()}


def _build_state(items: Sequence[_Item]) -> DeployedState:
    """Build the state from its items, which are ordered newest first."""
    succeeded = [item for item in items if item.outcome == AttemptOutcome.SUCCEEDED]
    applied = [item for item in succeeded if item.is_applied and not item.has_ended]
    digests = {(item.artifact, item.digest) for item in applied}
    failed = [item for item in items if item.outcome in UNCERTAIN_OUTCOMES]
    running = [item for item in items if item.outcome == AttemptOutcome.RUNNING]
    incoming = [item for item in running if (item.artifact, item.digest) not in digests]
    deployed = {item.artifact for item in applied}
    doubts = _group_attempts(failed, deployed)
    in_progress = next(iter(_group_attempts(incoming, deployed)), None)
    if not succeeded:
        return DeployedState(doubts=doubts, in_progress=in_progress)
    newest = succeeded[0]
    latest = [item for item in succeeded if item.deployment == newest.deployment]
    uncertain = {item.artifact for item in (*failed, *incoming)}
    version_ids = {item.version_id for item in applied}
    not_applied = {
        item.artifact: _build_artifact(item, uncertain)
        for item in latest
        if not item.has_ended and item.version_id not in version_ids
    }
    runs = not_applied | {item.artifact: _build_artifact(item, uncertain) for item in applied}
    quarantined = {digest for item in succeeded for digest in item.barred}
    of_release = {*newest.barred} - {newest.digest}
    return DeployedState(
        release=newest.release,
        release_id=newest.release_id,
        content_digest=newest.content_digest,
        number=newest.number,
        since=newest.finished_at,
        verified=newest.was_verified and not uncertain,
        runs=tuple(runs[name] for name in sorted(runs)),
        not_applied=tuple(not_applied.values()),
        doubts=doubts,
        in_progress=in_progress,
        barred=frozenset(of_release | (quarantined & {run.digest for run in runs.values()})),
        is_partly_retired=any(item.artifact not in runs for item in latest),
    )


def _group_attempts(
    items: Sequence[_Item], deployed: Collection[str]
) -> tuple[UnknownDeploymentState, ...]:
    """Return the latest attempt of each artifact, newest first."""
    latest: dict[str, _Item] = {}
    for item in items:
        latest.setdefault(item.artifact, item)
    by_request = defaultdict(list)
    for item in latest.values():
        by_request[item.number].append(item)
    return tuple(
        UnknownDeploymentState(
            number=number,
            artifacts=tuple(item.artifact for item in own),
            display_names=tuple(item.registry_name or item.artifact for item in own),
            is_running=own[0].outcome == AttemptOutcome.RUNNING,
            ended_at=own[0].finished_at,
            is_rollback=own[0].undoes is not None,
            can_roll_back=any(item.artifact in deployed for item in own),
            digests=frozenset(digest for item in own for digest in item.digests),
        )
        for number, own in by_request.items()
    )


def _build_artifact(item: _Item, uncertain: Collection[str]) -> DeployedArtifact:
    is_certain = item.is_applied and item.artifact not in uncertain
    is_listed = item.was_compared or (item.kind == ArtifactKind.IMAGE and not item.was_uncompared)
    is_compared = is_certain and item.was_verified and is_listed
    if not item.is_applied:
        verification = DigestVerificationStatus.NOT_APPLIED
    elif is_compared:
        verification = DigestVerificationStatus(item.if_compared)
    elif is_certain and item.was_verified_by_job:
        verification = DigestVerificationStatus.VERIFIED_BY_JOB
    else:
        verification = DigestVerificationStatus.NOT_COMPARED
    return DeployedArtifact(
        artifact=item.artifact,
        kind=item.kind,
        version=item.version,
        version_id=item.version_id,
        digest=item.digest,
        release=item.release,
        number=item.number,
        verified=is_compared,
        verification=verification,
        uri=item.uri,
        platform_digests=tuple(item.platform_digests),
        registry_name=item.registry_name,
        report_only=item.report_only,
        needs_sources=bool(item.was_verified_by_sources),
        deployment_id=item.deployment,
        since=item.finished_at,
    )
