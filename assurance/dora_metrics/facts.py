"""What the DORA metrics need to know about one change request, whether stored or derived now."""

from typing import Final

from assurance.change_facts.models import ApprovalFacts, DeploymentFacts
from assurance.change_facts.staleness import get_version
from releases.audit_events import ReleaseEvent

_DEPLOYMENTS_SQL: Final = """
SELECT d.id, cr.number, d.environment_id, cr.release_id, d.finished_at,
    CASE WHEN d.state = 'succeeded' THEN date_part('epoch', d.finished_at - items.built_at) END,
    CASE WHEN d.state = 'succeeded' AND cr.state = 'rolled_back'
        THEN date_part('epoch', cr.state_since - cr.deployed_at) END,
    d.state = 'succeeded', coalesce(items.has_model, false), cr.imported IS NOT NULL,
    cr.state = 'rolled_back', cr.kind::text,
    CASE WHEN d.state <> 'succeeded' THEN d.state
        WHEN cr.state = 'rolled_back' OR cr.notices <> '[]' AND cr.state = 'deployed' THEN 'rolled_back'
        ELSE 'succeeded' END::text
FROM deployments_deployment d JOIN releases_changerequest cr ON cr.number = d.change_request_id, LATERAL (
    SELECT max(v.registered_at) AS built_at, bool_or(a.kind = 'model') AS has_model
    FROM releases_releaseitem i JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id
    WHERE i.release_id = cr.release_id
) items
WHERE d.change_request_id = ANY(%(changes)s::bigint[]) AND d.finished_at IS NOT NULL
"""

_APPROVALS_SQL: Final = f"""
SELECT a.id, cr.number, cr.environment_id, a.given_at,
    greatest(0, date_part('epoch', a.given_at - coalesce((
        SELECT max(e.recorded_at) FROM audit_event e WHERE e.stream = 'change-request/' || cr.number
            AND e.type = '{ReleaseEvent.AWAITING_APPROVAL}' AND e.recorded_at <= a.given_at
    ), cr.requested_at))), a.roles::text[]
FROM releases_approval a JOIN releases_changerequest cr ON cr.number = a.change_request_id
WHERE a.change_request_id = ANY(%(changes)s::bigint[]) AND a.decision = 'approved'
"""  # noqa: S608 -- interpolates only constants

DERIVATIONS: Final = {DeploymentFacts: _DEPLOYMENTS_SQL, ApprovalFacts: _APPROVALS_SQL}
"""The SQL for each model's rows of the requests in ``changes``, with the columns in field order."""
VERSION: Final = get_version("".join(DERIVATIONS.values()))


def build_facts_sql(model: type[DeploymentFacts | ApprovalFacts]) -> str:
    """Return a subquery for the model's stored rows, in which those of ``changes`` are derived again."""
    columns = ", ".join(str(field.column) for field in model._meta.fields)
    return f"""(SELECT {columns} FROM {model._meta.db_table} WHERE number <> ALL(%(changes)s::bigint[])
        UNION ALL {DERIVATIONS[model]})"""  # noqa: S608 -- interpolates only constants
