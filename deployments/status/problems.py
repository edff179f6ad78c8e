"""Find the projects with an environment whose health is ``problem``, without assessing each one.

The cost depends on the number of problems, not on the number of environments.
"""

from collections.abc import Collection
from typing import Final

from catalog.models import Environment
from common.db.raw_sql import fetch_rows
from deployments.live_state.deployed_versions import LEFT_UNKNOWN_STATE_SQL, get_deployed_states
from deployments.status.health import PROBLEM_SEVERITIES

# A severe finding is certain. An incomplete deployment or a quarantine is only a candidate, because
# later deployments may have replaced the affected artifacts.
_CANDIDATES_SQL: Final = f"""
WITH quarantined_releases AS MATERIALIZED (
    SELECT i.release_id AS id FROM catalog_bar b
    JOIN catalog_artifactversion v ON v.digest = b.digest
    JOIN releases_releaseitem i ON i.artifact_version_id = v.id
    WHERE b.lifted_at IS NULL
    UNION
    SELECT r.id FROM catalog_bar b
    JOIN releases_release r ON r.project_id = b.project_id AND r.content_digest = b.digest
    WHERE b.lifted_at IS NULL AND b.kind = 'release'
    UNION
    SELECT r.id FROM catalog_bar b JOIN releases_release r ON r.content_digest = b.digest
    WHERE b.lifted_at IS NULL AND b.kind = 'release' AND b.everywhere
), candidates (environment, is_certain) AS MATERIALIZED (
    SELECT environment_id, true FROM models_registry_finding
    WHERE state = 'open' AND severity = ANY(%(severities)s)
    UNION
    SELECT bad.environment_id, false FROM deployments_deployment bad
    WHERE bad.replaced_by IS NULL AND {LEFT_UNKNOWN_STATE_SQL}
    UNION
    SELECT d.environment_id, false FROM releases_changerequest cr
    JOIN deployments_deployment d ON d.change_request_id = cr.number
    WHERE cr.release_id = ANY(ARRAY(SELECT id FROM quarantined_releases)) AND d.replaced_by IS NULL
)
SELECT e.id, e.project_id, c.is_certain FROM candidates c
JOIN catalog_environment e ON e.id = c.environment AND e.retired_at IS NULL
"""  # noqa: S608 -- composed of constants


def find_projects_with_problems(project_ids: Collection[int]) -> set[int]:
    """Return those of the projects that have a problem in an environment. Runs two queries."""
    rows = fetch_rows(_CANDIDATES_SQL, {"severities": list(map(str, PROBLEM_SEVERITIES))})
    rows = [row for row in rows if row[1] in project_ids]
    certain = {project for _, project, is_certain in rows if is_certain}
    candidates = get_deployed_states(
        Environment(pk=pk, project_id=project) for pk, project, _ in rows if project not in certain
    )
    return certain | {
        environment.project_id for environment, state in candidates if state.doubts or state.barred
    }
