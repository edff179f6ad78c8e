"""Query the last deployed version of each artifact, and the periods in which versions were deployed."""

from collections.abc import Collection
from datetime import datetime
from typing import Final

import orjson
from django.db.models import Exists, Min, OuterRef, Q

from catalog.models import Artifact, ArtifactVersion
from common.db.from_json import build_instance
from common.db.raw_sql import fetch_rows
from deployments.live_state.deployed_versions import (
    LEFT_UNKNOWN_STATE_SQL,
    WAS_RETIRED_SQL,
    build_retired_at_sql,
)
from deployments.live_state.verification import SOURCES_KEY
from deployments.models import Deployment, DeploymentStep, StepState, StepType
from releases.contents.deployed_versions import DeployedTimeSpan, DeployedVersion
from releases.models.artifact_retirement import ArtifactRetirement

MAX_UNKNOWN_OUTCOMES: Final = 5
"""The limit per artifact on deployments with an unknown outcome since the last success, newest first."""

_WAS_APPLIED_SQL: Final = """(v.artifact_id <> ALL(cr.not_applied)
    OR (SELECT kind FROM catalog_artifact WHERE id = v.artifact_id) NOT IN ('model', 'prompt'))"""
"""A model or prompt counts only once it is applied, because a binding can make the next request apply it.

A file that the target never applies is still compared with the last approved one. Otherwise each release
would count as its first, with every author of its history.
"""

# The subqueries keep PostgreSQL from joining every deployment of the environment before it sorts them.
_NEWEST_WITH_ARTIFACT_SQL: Final = """
    SELECT d.id, d.finished_at, d.state, d.change_request_id AS number, item.*
    FROM (
        SELECT * FROM deployments_deployment bad
        WHERE bad.environment_id = env.id AND (%(before)s::bigint IS NULL OR bad.id < %(before)s)
            AND {condition}
        ORDER BY bad.id DESC OFFSET 0
    ) d
    CROSS JOIN LATERAL (
        SELECT r.version AS release, to_json(v)::text AS version,
            v.artifact_id <> ALL(cr.not_applied) AS was_applied, cr.report_only, {retired} AS is_retired
        FROM releases_changerequest cr
        JOIN releases_release r ON r.id = cr.release_id
        JOIN releases_releaseitem i ON i.release_id = r.id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        WHERE cr.number = d.change_request_id AND v.artifact_id = wanted_artifact.id AND {applied}
        OFFSET 0
    ) item
    ORDER BY d.id DESC LIMIT {limit}
"""
_LAST_SUCCESS_SQL: Final = _NEWEST_WITH_ARTIFACT_SQL.format(
    condition="bad.state = 'succeeded'", applied=_WAS_APPLIED_SQL, retired=WAS_RETIRED_SQL, limit=1
)
_UNKNOWN_SINCE_SQL: Final = _NEWEST_WITH_ARTIFACT_SQL.format(
    condition=f"{LEFT_UNKNOWN_STATE_SQL} AND bad.id > coalesce((SELECT id FROM arrived), 0)",  # noqa: S608 -- constants
    applied=_WAS_APPLIED_SQL,
    retired=WAS_RETIRED_SQL,
    limit=MAX_UNKNOWN_OUTCOMES,
)

_DEPLOYED_VERSIONS_SQL: Final = f"""
SELECT env.id, put.number, put.release, put.finished_at, put.state = 'succeeded', put.version,
    to_json(a)::text, put.was_applied, put.report_only
FROM unnest(%(environments)s::bigint[]) AS env (id)
CROSS JOIN unnest(%(artifacts)s::bigint[]) AS wanted_artifact (id)
JOIN catalog_artifact a ON a.id = wanted_artifact.id
CROSS JOIN LATERAL (
    WITH arrived AS ({_LAST_SUCCESS_SQL}) SELECT * FROM arrived UNION ALL ({_UNKNOWN_SINCE_SQL})
) put
WHERE put.is_retired = %(retired)s
"""  # noqa: S608 -- composed of constants

# A version runs until the next deployment starts. Redeploying the same digest continues the period.
_PERIODS_SQL: Final = f"""
WITH wanted AS (
    SELECT artifact_id, digest FROM catalog_artifactversion WHERE id = ANY(%(versions)s::bigint[])
),
first AS (
    SELECT min(d.id) AS id FROM wanted w
    JOIN catalog_artifactversion v USING (artifact_id, digest)
    JOIN releases_releaseitem i ON i.artifact_version_id = v.id
    JOIN releases_changerequest cr ON cr.release_id = i.release_id
    JOIN deployments_deployment d ON d.change_request_id = cr.number
    WHERE d.environment_id = ANY(%(environments)s::bigint[])
),
put AS (
    SELECT bad.id, bad.environment_id, v.artifact_id, v.digest, bad.state, bad.started_at, bad.finished_at,
        {build_retired_at_sql("bad")} AS retired_at
    FROM deployments_deployment bad
    JOIN releases_changerequest cr ON cr.number = bad.change_request_id
    JOIN releases_releaseitem i ON i.release_id = cr.release_id
    JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    WHERE bad.environment_id = ANY(%(environments)s::bigint[]) AND bad.id >= (SELECT id FROM first)
        AND v.artifact_id IN (SELECT artifact_id FROM wanted) AND {_WAS_APPLIED_SQL}
        AND (bad.state = 'succeeded' OR {LEFT_UNKNOWN_STATE_SQL})
),
followed AS (
    SELECT *, lead(started_at) OVER later AS next_began,
        CASE WHEN lead(digest) OVER later = digest AND lead(state) OVER later = 'succeeded'
            THEN lead(finished_at) OVER later END AS came_again
    FROM put WINDOW later AS (PARTITION BY environment_id, artifact_id ORDER BY id)
)
SELECT environment_id, artifact_id, finished_at, least(coalesce(came_again, next_began), retired_at)
FROM followed JOIN wanted USING (artifact_id, digest)
WHERE state = 'succeeded' ORDER BY id
"""  # noqa: S608 -- composed of constants


def present_in(
    environments: Collection[int],
    artifacts: Collection[int],
    *,
    before: int | None = None,
    retired: bool = False,
) -> list[DeployedVersion]:
    """Return the deployed versions, optionally as of before a deployment. Runs one query.

    Args:
        retired: return the last versions of the retired artifacts instead.
    """
    params = {
        "environments": list(environments),
        "artifacts": list(artifacts),
        "before": before,
        "at": None,
        "retired": retired,
    }
    return [
        DeployedVersion(
            environment_id=environment_id,
            version=_parse_version(version, artifact),
            release=release,
            number=number,
            since=since,
            is_certain=is_certain,
            was_applied=was_applied,
            report_only=report_only,
        )
        for (
            environment_id, number, release, since, is_certain, version, artifact, was_applied, report_only
        ) in fetch_rows(_DEPLOYED_VERSIONS_SQL, params)
    ]  # fmt: skip


def find_retired_versions(environment_id: int) -> list[DeployedVersion]:
    """Return the last version of each artifact that was retired and has not been deployed again."""
    retirements = ArtifactRetirement.objects.filter(environment=environment_id)
    artifacts = set(retirements.values_list("artifact", flat=True))
    return present_in([environment_id], artifacts, retired=True) if artifacts else []


def spans_in(
    environments: Collection[int], versions: Collection[ArtifactVersion]
) -> list[DeployedTimeSpan]:
    """Return the periods in which these versions' digests were deployed, oldest first. Runs one query.

    A deployment with an unknown outcome ends a period.
    """
    params = {"environments": list(environments), "versions": [version.pk for version in versions]}
    return [
        DeployedTimeSpan(
            environment_id=environment_id, artifact_id=artifact, began=began, ended=ended
        )
        for environment_id, artifact, began, ended in fetch_rows(_PERIODS_SQL, params)
    ]


def rollouts_in(environments: Collection[int], version: ArtifactVersion) -> dict[int, datetime]:
    """Return when each environment first got the digest. A canary serves it before it is deployed."""
    deployments = Deployment.objects.filter(
        environment__in=list(environments),
        change_request__release__items__artifact_version__artifact=version.artifact_id,
        change_request__release__items__artifact_version__digest=version.digest,
    ).exclude(change_request__not_applied__contains=[version.artifact_id])
    return dict(deployments.order_by().values_list("environment").annotate(Min("started_at")))


def _parse_version(version: str, artifact: str) -> ArtifactVersion:
    return build_instance(
        ArtifactVersion,
        orjson.loads(version),
        artifact=build_instance(Artifact, orjson.loads(artifact)),
    )


def was_verified() -> Exists:
    """Return the condition that a change request's deployment compared a digest or passed a check."""
    steps = DeploymentStep.objects.filter(
        ~Q(record__has_key="artifacts") | ~Q(record__artifacts=[]),
        ~Q(record__has_key=SOURCES_KEY) | Q(record__uncompared=[]),
        deployment__change_request=OuterRef("pk"),
        verb=StepType.VERIFY,
        state=StepState.DONE,
    )
    return Exists(steps)
