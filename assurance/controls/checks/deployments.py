"""Compliance checks on deployments.

A change belongs to the period in which its deployment started, because auditors sample deployed
changes rather than requested ones.
"""

from typing import Final

from assurance.controls.checks.models import build_has_registry_metrics_sql
from assurance.rules import (
    approved_before_deployment,
    change_records,
    emergency_reviewed,
    no_self_approval,
    production_approved,
)
from assurance.rules.check import (
    CHANGE_COLUMNS_SQL,
    IN_PERIOD_SQL,
    IN_PROJECTS_SQL,
    ControlCheck,
    ControlCheckGroup,
)
from assurance.rules.environment_filter import (
    STATED_TIER_SQL,
    build_in_environment_sql,
    build_in_scope_sql,
    build_tier_at_sql,
)
from deployments.audit_events import DeploymentEvent
from deployments.live_state.verification import MODEL_VERIFICATION_SQL, SOURCES_KEY
from releases.models.evidence import build_labels_sql
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE
from releases.states import GateVerdict
from report_formats.kinds.skipped_reports import SkippedReports

_TIER_SQL: Final = f"coalesce(rec.tier, {STATED_TIER_SQL})"
REQUEST_COLUMNS_SQL: Final = f"""cr.number, cr.kind, cr.release_id, cr.requested_by_id,
    cr.policy_version_id, cr.statement_id, cr.report_only, {_TIER_SQL} = 'production' AS is_production"""

_DEPLOYMENTS_SQL: Final = f"""
SELECT d.id AS deployment, d.state, d.started_at AS at, {REQUEST_COLUMNS_SQL}
FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN catalog_environment en ON en.id = d.environment_id
    LEFT JOIN releases_changerecord rec ON rec.change_request_id = cr.number
    LEFT JOIN catalog_project p ON p.id = cr.project_id
WHERE {IN_PERIOD_SQL.format("d.started_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_scope_sql(_TIER_SQL)}
"""

# Report-only deployments of a version without a release have only an event.
_UNREGISTERED_SQL: Final = f"""
SELECT p.slug || '/' || en.name AS environment, e.recorded_at AS at, e.id AS event,
    e.facts #>> '{{data,version}}' AS version,
    {build_tier_at_sql("e.recorded_at")} = 'production' AS is_production
FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id
    JOIN audit_event e ON e.stream = 'environment/' || en.id
WHERE e.type = '{DeploymentEvent.REPORT_ONLY_UNREGISTERED}' AND {IN_PERIOD_SQL.format("e.recorded_at")}
    AND {IN_PROJECTS_SQL.format("p.slug")} AND {build_in_environment_sql("e.recorded_at")}
"""

_CHANGES_SQL: Final = "SELECT DISTINCT ON (number) * FROM carried ORDER BY number, at"

_VALID_APPROVALS_SQL: Final = f"""
SELECT c.number, c.requested_by_id, c.release_id, c.at, a.person_id, a.given_at, a.roles
FROM changes c JOIN releases_approval a ON a.change_request_id = c.number
WHERE {no_self_approval.VALID_APPROVAL_SQL.format("a")}
"""

_APPROVED_CHANGES_SQL: Final = "SELECT DISTINCT number, at FROM standing"

_APPROVED_FIRST_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, late.number IS NULL AS holds,
    'An approval was given after deployment started.' AS why, 1::bigint AS cases
FROM approved_changes c
    FULL JOIN (SELECT DISTINCT number FROM standing WHERE given_at > at) late ON late.number = c.number
"""

_PASSING_OUTCOMES: Final = ", ".join(
    f"'{verdict}'" for verdict in GateVerdict if verdict.is_passing
)

# An import approves what already runs, so there is nothing to test first.
_IS_IMPORT_SQL: Final = """EXISTS (SELECT FROM releases_changerequest own
    WHERE own.number = c.number AND own.imported IS NOT NULL)"""

# Every policy has the authors gate, and a warning without a report checked nothing either.
_GATES_PASSED_SQL: Final = f"""
WITH gated AS MATERIALIZED (
    SELECT number, at, is_production, EXISTS (SELECT FROM releases_gateresult g
        WHERE g.change_request_id = number AND g.applicable AND (g.outcome NOT IN ({_PASSING_OUTCOMES})
            OR g.name <> '{KNOWN_AUTHORS_GATE}' AND (g.outcome <> 'warn' OR g.evidence_id IS NOT NULL))
    ) AS is_checked FROM changes
)
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN failed.gate IS NOT NULL THEN false WHEN c.is_checked THEN true END AS holds,
    coalesce('A gate did not pass: ' || failed.gate, 'No gate checked anything in this change.') AS why,
    1::bigint AS cases
FROM (
    SELECT * FROM gated c WHERE is_checked OR is_production AND NOT {_IS_IMPORT_SQL}
) c FULL JOIN (
    SELECT g.change_request_id AS number, min(g.name) AS gate FROM releases_gateresult g
    WHERE g.outcome NOT IN ({_PASSING_OUTCOMES}) AND g.change_request_id IN (SELECT number FROM changes)
    GROUP BY g.change_request_id
) failed ON failed.number = c.number
"""

_GATES_NOT_APPLICABLE_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, true AS holds,
    'Not applicable: ' || string_agg(g.name, ', ' ORDER BY g.position) || '.' AS why, 0::bigint AS cases
FROM changes c JOIN releases_gateresult g ON g.change_request_id = c.number
WHERE NOT g.applicable GROUP BY c.number, c.at
"""

# Looking up the other labels of a digest is slow, so only versions without their own evidence need it.
# Few reports are about a release, and IS NOT NULL lets PostgreSQL find them by index.
# Charts and datasets have no reports of their own, and neither does imported content.
# They are excused if something else in the release has evidence.
_HAS_EVIDENCE_SQL: Final = f"""
WITH gated AS MATERIALIZED (
    SELECT c.at, c.number, c.release_id FROM changes c
    WHERE EXISTS (SELECT FROM releases_releaseitem i WHERE i.release_id = c.release_id)
        AND NOT {_IS_IMPORT_SQL}
        AND (c.is_production OR EXISTS (SELECT FROM releases_gateresult g
            WHERE g.change_request_id = c.number AND g.applicable AND g.name <> '{KNOWN_AUTHORS_GATE}'))
), unmatched AS MATERIALIZED (
    SELECT c.number, c.at, c.release_id, i.artifact_version_id, i.source_id
    FROM gated c JOIN releases_releaseitem i ON i.release_id = c.release_id
    WHERE NOT EXISTS (SELECT FROM releases_evidence r
            WHERE r.artifact_version_id = i.artifact_version_id AND r.added_at <= c.at
                AND r.kind <> '{SkippedReports.kind}')
        AND NOT EXISTS (SELECT FROM releases_evidence r
            WHERE r.release_id = c.release_id AND r.release_id IS NOT NULL AND r.added_at <= c.at
                AND r.kind <> '{SkippedReports.kind}')
), imports AS MATERIALIZED (
    SELECT environment_id, deployed_at, imported -> 'exempt' AS exempt
    FROM releases_changerequest WHERE imported IS NOT NULL
), missing AS MATERIALIZED (
    SELECT u.number, min(coalesce(nullif(a.registry_name, ''), a.name))
            FILTER (WHERE a.kind NOT IN ('chart', 'dataset') AND NOT EXISTS (
                SELECT FROM imports JOIN releases_changerequest cr USING (environment_id)
                WHERE cr.number = u.number AND imports.deployed_at < u.at AND exempt ? v.digest)) AS artifact,
        count(*) = (SELECT count(*) FROM releases_releaseitem WHERE release_id = u.release_id) AS has_none
    FROM unmatched u
        JOIN catalog_artifactversion v ON v.id = u.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id
    WHERE NOT EXISTS (SELECT FROM releases_evidence r
        WHERE r.artifact_version_id = ANY ({build_labels_sql("v.id")}) AND r.added_at <= u.at
                AND r.kind <> '{SkippedReports.kind}')
        AND NOT EXISTS (SELECT FROM releases_evidence r
            WHERE r.release_id = u.source_id AND r.release_id IS NOT NULL AND r.added_at <= u.at
                AND r.kind <> '{SkippedReports.kind}')
        AND NOT {build_has_registry_metrics_sql("v.id", "u.at")}
        AND NOT EXISTS (SELECT FROM releases_gateresult g JOIN releases_releaseitem i ON i.id = g.item_id
            WHERE g.change_request_id = u.number AND g.outcome = 'waived' AND i.artifact_version_id = v.id)
    GROUP BY u.number, u.release_id
)
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN m.artifact IS NOT NULL THEN false WHEN m.has_none IS NOT TRUE THEN true END AS holds,
    'No evidence was uploaded for ' || coalesce(m.artifact, 'anything in this release.') AS why,
    1::bigint AS cases
FROM gated c FULL JOIN missing m ON m.number = c.number
"""

_HAS_STATEMENT_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    c.policy_version_id IS NOT NULL AND c.statement_id IS NOT NULL AS holds,
    'The change has no policy version or no approval statement.' AS why, 1::bigint AS cases
FROM changes c
"""

# A project with only production environments is reported once, by ``production-apart``.
_TESTED_EARLIER_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, was_deployed_earlier AS holds,
    coalesce(missing, 'The release was not deployed to an earlier environment first.') AS why,
    1::bigint AS cases
FROM records c WHERE c.is_production AND c.kind = 'promotion' AND NOT is_import
    AND (was_deployed_earlier IS NOT NULL OR missing IS NOT NULL)
"""

_OUTCOME_RECORDED_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    EXISTS (SELECT FROM audit_event e WHERE e.stream = 'change-request/' || c.number
        AND e.type IN (
            'releases.deployed', 'releases.failed', 'releases.errored', 'releases.aborted_by_freeze'
        )) AS holds,
    'The audit log has no outcome for this deployment.' AS why, 1::bigint AS cases
FROM carried c WHERE c.state IN ('succeeded', 'failed', 'errored')
"""

_DIGESTS_VERIFIED_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN bool_or(s.state = 'failed') OR EXISTS (
        SELECT FROM deployments_deployment d
        JOIN deployments_deploymentstep step ON step.deployment_id = d.id AND step.verb = 'verify'
        JOIN releases_changerequest cr ON cr.number = d.change_request_id
        JOIN releases_releaseitem i ON i.release_id = cr.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id AND step.record -> 'artifacts' ? a.name
        WHERE d.id = c.deployment AND {MODEL_VERIFICATION_SQL} = 'digest_unverified'
    ) THEN false WHEN bool_or(s.state = 'done') AND NOT bool_or(s.record @> '{{"live_state": true}}'
        AND s.record -> 'artifacts' IS NOT DISTINCT FROM '[]'
        OR s.record ? '{SOURCES_KEY}' AND s.record -> 'uncompared' <> '[]') THEN true END AS holds,
    'The live state was not verified against the approved release.' AS why, 1::bigint AS cases
FROM carried c LEFT JOIN deployments_deploymentstep s ON s.deployment_id = c.deployment AND s.verb = 'verify'
WHERE c.state = 'succeeded' AND (c.is_production OR s.id IS NOT NULL)
GROUP BY c.deployment, c.number, c.at
"""

_TABLES: Final = ("deployments_deployment", "releases_changerequest")

SOURCE: Final = ControlCheckGroup(
    shared={
        "carried": _DEPLOYMENTS_SQL,
        "unregistered": _UNREGISTERED_SQL,
        "changes": _CHANGES_SQL,
        "records": change_records.RECORDS_SQL,
        "standing": _VALID_APPROVALS_SQL,
        "approved_changes": _APPROVED_CHANGES_SQL,
        **production_approved.SHARED_CTES,
    },
    checks=(
        approved_before_deployment.APPROVED_BEFORE_DEPLOYMENT_CHECK,
        production_approved.PRODUCTION_APPROVED_CHECK,
        production_approved.STANDARD_CHANGES_CHECK,
        production_approved.STANDARD_REVIEWED_CHECK,
        ControlCheck(
            name="signed-before-deployment",
            title="Every valid approval was given before deployment started",
            cases="deployed changes",
            source=(*_TABLES, "releases_approval"),
            sql=_APPROVED_FIRST_SQL,
            needs=("carried", "changes", "standing", "approved_changes"),
        ),
        no_self_approval.REQUESTER_CHECK,
        no_self_approval.CONTRIBUTOR_CHECK,
        no_self_approval.TOKEN_ISSUER_CHECK,
        ControlCheck(
            name="gates-let-through",
            title="Every policy gate passed or was waived",
            cases="production or gated changes",
            source=(*_TABLES, "releases_gateresult"),
            sql=_GATES_PASSED_SQL,
            needs=("carried", "changes"),
        ),
        ControlCheck(
            name="gates-not-applicable",
            title="Changes with a gate that checked nothing",
            cases="deployed changes",
            source=(*_TABLES, "releases_gateresult"),
            sql=_GATES_NOT_APPLICABLE_SQL,
            needs=("carried", "changes"),
            informational=True,
        ),
        ControlCheck(
            name="evidence-attached",
            title="Every artifact in the release had evidence before deployment",
            cases="deployed changes",
            source=(*_TABLES, "releases_evidence"),
            sql=_HAS_EVIDENCE_SQL,
            needs=("carried", "changes"),
        ),
        ControlCheck(
            name="bound-to-what-was-signed",
            title="Every change references its policy version and approval statement",
            cases="deployed changes",
            source=(*_TABLES, "releases_statement"),
            sql=_HAS_STATEMENT_SQL,
            needs=("carried", "changes"),
        ),
        ControlCheck(
            name="tried-before-production",
            title="Releases were deployed to an earlier environment before production",
            cases="production promotions with an earlier environment",
            source=change_records.TABLES,
            sql=_TESTED_EARLIER_SQL,
            needs=change_records.NEEDS,
        ),
        ControlCheck(
            name="outcomes-recorded",
            title="The outcome of every deployment is in the audit log",
            cases="finished deployments",
            source=(*_TABLES, "audit_event"),
            sql=_OUTCOME_RECORDED_SQL,
            needs=("carried",),
        ),
        ControlCheck(
            name="digests-compared",
            title="Deployed digests were verified against the approved release",
            cases="production or verified deployments",
            source=("deployments_deployment", "deployments_deploymentstep"),
            sql=_DIGESTS_VERIFIED_SQL,
            needs=("carried",),
        ),
        emergency_reviewed.EMERGENCY_REVIEWED_CHECK,
    ),
)
