"""The deployment lists in evidence packs."""

from typing import Final

from assurance.packs.lists.log import SEALED_INDEX_SQL
from assurance.packs.lists.releases import CHANGES_IN_SCOPE_CTE
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from assurance.rules import approved_before_deployment
from deployments.executors.registry import get_executors
from releases.contents.not_applied import NOT_APPLIED_SQL
from releases.states import OPEN_STATES

_STARTED: Final = f"""
started AS (
    SELECT e.uid, e.facts #>> '{{object,id}}' AS deployment, {SEALED_INDEX_SQL} AS idx,
        {approved_before_deployment.RULES_MET_SQL.format("e")} AS approved
    FROM chosen c JOIN audit_event e ON e.stream = c.stream LEFT JOIN audit_leaf l ON l.event_id = e.id
    WHERE e.type = '{approved_before_deployment.DEPLOYMENT_STARTED_EVENT}'
)
"""

# Released verifiers know only ``deployments.started``, so the other lists leave these deployments out.
_IS_REPORT_ONLY: Final = f"""EXISTS (SELECT FROM audit_event began
    WHERE began.stream = c.stream AND began.type = '{approved_before_deployment.REPORT_ONLY_STARTED_EVENT}'
        AND began.facts #>> '{{object,id}}' = d.id::text)"""

_APPROVED_UNDEPLOYED: Final = f"""
granted AS (
    SELECT c.number, max(e.recorded_at) AS rules_met_at
    FROM chosen c JOIN audit_event e ON e.stream = c.stream
    WHERE e.type = '{approved_before_deployment.RULES_MET_EVENT}' AND NOT EXISTS (
        SELECT FROM deployments_deployment d WHERE d.change_request_id = c.number AND NOT {_IS_REPORT_ONLY})
    GROUP BY c.number
)
"""
_STILL_OPEN: Final = ", ".join(f"'{state}'" for state in sorted(OPEN_STATES))
_CLOSED_STATES: Final = "'rejected', 'expired', 'withdrawn', 'superseded'"

# Show the actual environment if it differs from that of the change request.
_ENVIRONMENT_NAME: Final = "CASE WHEN en.id = c.environment_id THEN c.environment ELSE en.name END"

_DEPLOYMENTS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}, {_STARTED}
SELECT d.id AS deployment, 'CR-' || c.number AS change_request, c.project, {_ENVIRONMENT_NAME} AS environment,
    t.executor, d.state, d.started_at, d.finished_at, d.reason,
    coalesce(s.approved, false) AS approved_before, s.uid AS event, s.idx AS leaf_index,
    (SELECT {NOT_APPLIED_SQL} FROM releases_changerequest cr WHERE cr.number = c.number) AS not_applied
FROM chosen c
    JOIN deployments_deployment d ON d.change_request_id = c.number
    JOIN catalog_environment en ON en.id = d.environment_id
    LEFT JOIN deployments_target t ON t.environment_id = d.environment_id
    LEFT JOIN started s ON s.deployment = d.id::text
WHERE NOT {_IS_REPORT_ONLY}
ORDER BY d.id
"""

_WITHOUT_APPROVAL: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}, {_STARTED}
SELECT d.id AS deployment, 'CR-' || c.number AS change_request, c.project, {_ENVIRONMENT_NAME}
    AS environment, cr.kind,
    d.state, d.started_at, s.uid AS event, s.idx AS leaf_index
FROM chosen c
    JOIN releases_changerequest cr ON cr.number = c.number
    JOIN deployments_deployment d ON d.change_request_id = c.number
    JOIN catalog_environment en ON en.id = d.environment_id
    LEFT JOIN started s ON s.deployment = d.id::text
WHERE NOT coalesce(s.approved, false) AND NOT {_IS_REPORT_ONLY}
ORDER BY d.id
"""

_REPORT_ONLY: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}
SELECT d.id AS deployment, 'CR-' || c.number AS change_request, c.project, c.environment,
    d.state, d.started_at, d.finished_at, e.facts #>> '{{data,would_block}}' AS would_block,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM chosen c
    JOIN deployments_deployment d ON d.change_request_id = c.number
    JOIN audit_event e ON e.stream = c.stream AND e.facts #>> '{{object,id}}' = d.id::text
        AND e.type = '{approved_before_deployment.REPORT_ONLY_STARTED_EVENT}'
    LEFT JOIN audit_leaf l ON l.event_id = e.id
ORDER BY d.id
"""

_WITHOUT_DEPLOYMENT: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}, {_APPROVED_UNDEPLOYED}
SELECT 'CR-' || c.number AS change_request, c.project, c.environment, cr.kind,
    r.version AS release, g.rules_met_at, cr.state, cr.state_since, cr.not_before, cr.expires_at,
    cr.state IN ({_STILL_OPEN}) AS may_still_be_deployed
FROM granted g
    JOIN chosen c ON c.number = g.number
    JOIN releases_changerequest cr ON cr.number = c.number
    JOIN releases_release r ON r.id = c.release_id
ORDER BY c.number
"""

_COLUMNS: Final = {
    "approved_before": "Y if all approval rules were met when the deployment started",
    "deployment": "ID of the deployment",
    "executor": f"Current executor of the environment: {', '.join(get_executors())}",
    "finished_at": "Time the deployment finished (UTC)",
    "may_still_be_deployed": "Y if the change can still be deployed, N if it is closed",
    "not_applied": "Items of the release that the deployment target did not apply",
    "not_before": "Earliest permitted deployment time (UTC)",
    "reason": "Reason for a failed or errored deployment",
    "started_at": "Time the deployment started (UTC)",
    "state_since": "Time of the last state change (UTC)",
}

SOURCE: Final = PopulationSource(
    columns=_COLUMNS,
    populations=(
        AuditPopulation(
            name="deployments",
            title="Deployments of these change requests, except report-only ones",
            source=("deployments_deployment", "audit_event", "audit_leaf"),
            sql=_DEPLOYMENTS,
        ),
        AuditPopulation(
            name="deployments_without_approval",
            title="Deployments started before all approval rules were met (must be empty)",
            source=("deployments_deployment", "releases_changerequest", "audit_event"),
            sql=_WITHOUT_APPROVAL,
        ),
        AuditPopulation(
            name="report_only_deployments",
            title="Deployments in report-only mode, without approval",
            source=("deployments_deployment", "audit_event", "audit_leaf"),
            sql=_REPORT_ONLY,
            columns={"would_block": "What the policy would have blocked the deployment for"},
        ),
        AuditPopulation(
            name="approvals_without_deployment",
            title="Approved changes that were not deployed",
            source=("releases_changerequest", "deployments_deployment", "audit_event"),
            sql=_WITHOUT_DEPLOYMENT,
            columns={"expires_at": "Latest permitted deployment time (UTC)"},
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Deployments of the listed change requests: audit log vs. database",
            expected=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN audit_event e ON e.stream = c.stream
                WHERE e.type IN ('deployments.started', 'deployments.report_only_started')""",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN deployments_deployment d ON d.change_request_id = c.number""",
        ),
        PopulationReconciliation(
            check="Deployments started before all approval rules were met: none expected",
            expected="SELECT 0",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE}, {_STARTED}
                SELECT count(*) FROM chosen c
                JOIN deployments_deployment d ON d.change_request_id = c.number
                LEFT JOIN started s ON s.deployment = d.id::text
                WHERE NOT coalesce(s.approved, false) AND NOT {_IS_REPORT_ONLY}""",
        ),
        PopulationReconciliation(
            check="Deployed change requests: total vs. those with a successful deployment",
            expected=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN releases_changerequest cr ON cr.number = c.number WHERE cr.deployed_at IS NOT NULL""",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN releases_changerequest cr ON cr.number = c.number
                WHERE cr.deployed_at IS NOT NULL AND EXISTS (SELECT FROM deployments_deployment d
                    WHERE d.change_request_id = c.number AND d.state = 'succeeded')""",
        ),
        PopulationReconciliation(
            check=(
                "Approved changes without a deployment: total vs. those still open or closed "
                "without deploying"
            ),
            expected=f"""WITH {CHANGES_IN_SCOPE_CTE}, {_APPROVED_UNDEPLOYED} SELECT count(*) FROM granted""",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE}, {_APPROVED_UNDEPLOYED} SELECT count(*) FROM granted g
                JOIN releases_changerequest cr ON cr.number = g.number
                WHERE cr.state IN ({_STILL_OPEN}, {_CLOSED_STATES}) OR cr.report_only""",
        ),
    ),
)
