"""Find the projects with an environment whose health is ``problem``, without assessing each one.

One query reads the scans, findings and last results of all environments.
Only candidates need their deployed state.
"""

from collections.abc import Collection
from typing import Any, Final, NamedTuple

from django.db.models import BooleanField, Exists, OuterRef, QuerySet, Subquery
from django.db.models.expressions import RawSQL

from catalog.models import Environment
from common.db.compiled_query import compiled_query
from deployments.inventory.exposure import get_exposures, with_exposure
from deployments.live_state.deployed_versions import LEFT_UNKNOWN_STATE_SQL, get_deployed_states
from deployments.models import DeploymentState
from deployments.status.health import PROBLEM_SEVERITIES
from deployments.status.live_status import LATEST_DEPLOYMENTS
from models_registry.models import Finding, FindingState

# An incomplete deployment or a quarantine is only a candidate, because later deployments may have
# replaced the affected artifacts.
_IS_CANDIDATE_SQL: Final = f"""catalog_environment.id IN (
    WITH quarantined_releases AS MATERIALIZED (
        SELECT i.release_id AS id FROM catalog_bar b
        JOIN catalog_artifactversion v ON v.digest = b.digest
        JOIN releases_releaseitem i ON i.artifact_version_id = v.id
        WHERE b.lifted_at IS NULL
        UNION
        SELECT r.id FROM catalog_bar b JOIN releases_release r ON r.content_digest = b.digest
        WHERE b.lifted_at IS NULL AND b.kind = 'release'
    )
    SELECT bad.environment_id FROM deployments_deployment bad
    WHERE bad.replaced_by IS NULL AND {LEFT_UNKNOWN_STATE_SQL}
    UNION
    SELECT d.environment_id FROM releases_changerequest cr
    JOIN deployments_deployment d ON d.change_request_id = cr.number
    WHERE cr.release_id = ANY(ARRAY(SELECT id FROM quarantined_releases)) AND d.replaced_by IS NULL
)"""  # noqa: S608 -- composed of constants


class Problems(NamedTuple):
    """The projects with a problem, and the number of environments whose scans may miss one."""

    project_ids: set[int]
    unscanned_environments: int
    critical_vulnerabilities: int


@compiled_query()
def _load_environments(project_ids: list[int]) -> QuerySet[Environment]:
    findings = Finding.objects.filter(state=FindingState.OPEN, severity__in=PROBLEM_SEVERITIES)
    return with_exposure(
        Environment.objects.in_use().filter(project__in=project_ids).order_by()
    ).annotate(
        has_finding=Exists(findings.filter(environment=OuterRef("pk"))),
        last_result=Subquery(LATEST_DEPLOYMENTS.values("state")[:1]),
        is_candidate=RawSQL(_IS_CANDIDATE_SQL, [], BooleanField()),  # noqa: S611 -- a constant
    )


def find_problems(project_ids: Collection[int]) -> Problems:
    """Assess the environments of the projects. Runs two queries, and those of ``get_exposures``."""
    environments: list[Any] = _load_environments(list(project_ids))
    exposures = get_exposures(environments)
    certain = {
        each.project_id
        for each in environments
        if each.has_finding
        or exposures[each.pk].critical
        or each.last_result not in {None, DeploymentState.SUCCEEDED}
    }
    candidates = get_deployed_states(
        each for each in environments if each.is_candidate and each.project_id not in certain
    )
    return Problems(
        certain | {each.project_id for each, state in candidates if state.doubts or state.barred},
        sum(exposure.has_gaps for exposure in exposures.values()),
        len({name for exposure in exposures.values() for name in exposure.critical}),
    )
