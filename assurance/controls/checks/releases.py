"""Compliance checks on policies, approvals and access reviews."""

import json
from typing import Final

from assurance.rules.check import (
    CHANGE_COLUMNS_SQL,
    IN_PERIOD_SQL,
    IN_PROJECTS_SQL,
    IN_USE_SQL,
    PERIOD_END_SQL,
    PERIOD_START_SQL,
    ControlCheck,
    ControlCheckGroup,
)
from assurance.rules.environment_filter import (
    CHANGE_IN_ENVIRONMENT_SQL,
    IN_ENVIRONMENT_SQL,
    TIER_EDITS_SQL,
    build_in_environment_sql,
    build_in_scope_sql,
)
from assurance.rules.environment_history import WAS_REPORT_ONLY_SQL
from assurance.rules.second_person import build_second_person_sql
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import list_former_documents

MAX_ACCESS_REVIEW_AGE_DAYS: Final = 92
"""One quarter. A project is an exception if it has gone longer without an access review."""

_ALL_ACTIVATIONS_SQL: Final = """
SELECT a.id, a.activated_at, a.activated_by_id, p.slug || '/' || en.name AS place,
    'environment/' || en.id AS stream, pol.name || ' v' || pv.number AS policy,
    pv.created_by_id, pv.published_by_id, pv.digest, a.policy_version_id, en.project_id, a.is_stricter,
    a.environment_id
FROM releases_policyactivation a
    JOIN releases_policyversion pv ON pv.id = a.policy_version_id
    JOIN releases_policy pol ON pol.id = pv.policy_id
    JOIN catalog_environment en ON en.id = a.environment_id
    JOIN catalog_project p ON p.id = en.project_id
"""
_ACTIVATIONS_SQL: Final = f"""{_ALL_ACTIVATIONS_SQL}
WHERE {IN_PERIOD_SQL.format("a.activated_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_environment_sql("a.activated_at")}
"""

_ACTIVATION_RECORDED_SQL: Final = """
SELECT 'environment' AS about, a.place AS id, a.policy || ' in ' || a.place AS label, a.activated_at AS at,
    EXISTS (SELECT FROM audit_event e WHERE e.stream = a.stream AND e.type = 'releases.policy_activated'
        AND e.facts #>> '{data,policy}' = a.policy AND e.facts #>> '{data,digest}' = a.digest) AS holds,
    'The audit log has no event for this activation.' AS why, 1::bigint AS cases
FROM activations a
"""

# Nobody in the organization wrote a preset. The setup wizard adds the promotion order as `requires`, which
# no preset has and which can only tighten it. Hex keeps quotes and percent signs out of the SQL.
_DOCUMENTS: Final = [
    document
    for name, preset in get_policy_presets().items()
    for document in (preset["document"], *list_former_documents(name))
]
_PRESETS: Final = json.dumps(_DOCUMENTS).encode().hex()

# Titles and descriptions decide nothing, and differ in presets that an earlier release installed.
_WITHOUT_WORDING: Final = (
    """regexp_replace(({})::text, '"(title|description)": "[^"]*"', '', 'g')"""
)


_ACTIVATION_APPROVED_SQL: Final = build_second_person_sql(
    action="activate_policy",
    row_id="a.id",
    legacy_summary="'Activate the policy ' || a.policy || ' in '",
    project_id="a.project_id",
    user_id="a.activated_by_id",
    at="a.activated_at",
)


# A new environment may start with a shared policy version that has passed elsewhere, in any period.
_ACCEPTED_SQL: Final = f"""
SELECT policy_version_id, min(id) AS since FROM ({_ALL_ACTIVATIONS_SQL}) a
WHERE policy_version_id IN (SELECT id FROM versions)
    AND (is_stricter OR activated_by_id <> created_by_id OR {_ACTIVATION_APPROVED_SQL})
GROUP BY policy_version_id
"""

_ACTIVATED_BY_OTHERS_SQL: Final = f"""
WITH versions AS MATERIALIZED (
    SELECT id, document FROM releases_policyversion
    WHERE id IN (SELECT policy_version_id FROM activations WHERE activated_by_id = created_by_id)
), accepted AS MATERIALIZED ({_ACCEPTED_SQL}), presets AS (
    SELECT id FROM versions WHERE {_WITHOUT_WORDING.format("document - 'requires'")} IN (
        SELECT {_WITHOUT_WORDING.format("preset")}
        FROM jsonb_array_elements(convert_from(decode('{_PRESETS}', 'hex'), 'UTF8')::jsonb) preset)
)
SELECT 'environment' AS about, a.place AS id, a.policy || ' in ' || a.place AS label, a.activated_at AS at,
    a.activated_by_id <> a.created_by_id OR a.policy_version_id IN (SELECT id FROM presets)
        OR a.is_stricter IS TRUE OR {_ACTIVATION_APPROVED_SQL}
        OR (accepted.since < a.id) IS TRUE AND NOT EXISTS (SELECT FROM releases_policyactivation
            WHERE environment_id = a.environment_id AND id < a.id) AS holds,
    'The author of this policy version also activated it.' AS why, 1::bigint AS cases
FROM activations a LEFT JOIN accepted USING (policy_version_id)
"""

_TIGHTENED_SQL: Final = """
SELECT 'environment' AS about, a.place AS id, a.policy || ' in ' || a.place AS label, a.activated_at AS at,
    true AS holds, 'Its author activated it. It weakens nothing.' AS why, 0::bigint AS cases
FROM activations a WHERE a.is_stricter AND a.activated_by_id = a.created_by_id
"""

# A change keeps the tier of its time, so lowering the tier takes later changes out of production's reports.
_LEFT_PRODUCTION_SQL: Final = f"""
SELECT 'environment' AS about, p.slug || '/' || en.name AS id, p.slug || '/' || en.name AS label,
    edited_at AS at, true AS holds,
    'Its tier changed to ' || new_tier || '. Its next changes are reported under that tier.' AS why,
    0::bigint AS cases
FROM {TIER_EDITS_SQL} JOIN catalog_environment en ON edit.stream = 'environment/' || en.id
    JOIN catalog_project p ON p.id = en.project_id
WHERE old_tier = 'production' AND {IN_PERIOD_SQL.format("edited_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_scope_sql("old_tier")}
"""

_HAS_POLICY_SQL: Final = f"""
SELECT 'environment' AS about, p.slug || '/' || en.name AS id, p.slug || '/' || en.name AS label,
    en.created_at AS at,
    CASE WHEN NOT {WAS_REPORT_ONLY_SQL} THEN EXISTS (SELECT FROM releases_policyactivation a
        WHERE a.environment_id = en.id AND a.activated_at < {PERIOD_END_SQL}
            AND coalesce(a.ended_at, 'infinity') >= {PERIOD_END_SQL}) END AS holds,
    CASE WHEN {WAS_REPORT_ONLY_SQL}
        THEN 'The environment is in report-only mode, so no policy is enforced.'
        ELSE 'The environment has no active policy, so nothing can be deployed to it.' END AS why,
    1::bigint AS cases
FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id
WHERE {IN_USE_SQL} AND {IN_PROJECTS_SQL.format("p.slug")} AND {IN_ENVIRONMENT_SQL}
"""

_UNPROTECTED_SQL: Final = f"""
SELECT 'environment' AS about, p.slug || '/' || en.name AS id, p.slug || '/' || en.name AS label,
    en.created_at AS at, true AS holds,
    'Not protected now: one person can change its policy, target or approvers.' AS why, 0::bigint AS cases
FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id
WHERE en.tier = 'production' AND NOT en.protected AND en.retired_at IS NULL AND p.archived_at IS NULL
    AND {IN_PROJECTS_SQL.format("p.slug")} AND {IN_ENVIRONMENT_SQL}
"""

_APPROVALS_SQL: Final = f"""
SELECT a.id, a.change_request_id AS number, a.given_at, a.person_name, a.decision, u.pseudonym, u.kind,
    st.digest
FROM releases_approval a
    JOIN releases_statement st ON st.id = a.statement_id
    JOIN catalog_user u ON u.id = a.person_id
    LEFT JOIN releases_changerequest cr ON cr.number = a.change_request_id
    LEFT JOIN catalog_environment en ON en.id = cr.environment_id
    LEFT JOIN catalog_project p ON p.id = cr.project_id
WHERE a.decision <> 'confirmed'
    AND {IN_PERIOD_SQL.format("a.given_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {CHANGE_IN_ENVIRONMENT_SQL}
"""

_APPROVAL_RECORDED_SQL: Final = """
SELECT 'change-request' AS about, s.number::text AS id, 'CR-' || s.number AS label, s.given_at AS at,
    s.person_name <> '' AND EXISTS (SELECT FROM audit_event e
        WHERE e.stream = 'change-request/' || s.number
            AND e.type IN ('releases.approved', 'releases.rejected')
            AND e.facts #>> '{data,approval}' = s.id::text
            AND e.facts #>> '{data,statement_digest}' = s.digest
            AND e.actor = s.pseudonym) AS holds,
    'No audit event matches the approver and statement of this approval.' AS why, 1::bigint AS cases
FROM signatures s
"""

_HUMAN_APPROVER_SQL: Final = """
SELECT 'change-request' AS about, s.number::text AS id, 'CR-' || s.number AS label, s.given_at AS at,
    s.kind = 'person' AS holds, 'The approval was not given by a human user.' AS why,
    1::bigint AS cases
FROM signatures s
"""

_REQUESTS_SQL: Final = f"""
SELECT cr.number, cr.requested_at, btrim(cr.reason) <> '' AS has_reason
FROM releases_changerequest cr
    LEFT JOIN catalog_project p ON p.id = cr.project_id
    LEFT JOIN catalog_environment en ON en.id = cr.environment_id
WHERE {IN_PERIOD_SQL.format("cr.requested_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {CHANGE_IN_ENVIRONMENT_SQL}
"""

_HAS_REASON_SQL: Final = f"""
SELECT {CHANGE_COLUMNS_SQL}, c.requested_at AS at, c.has_reason AS holds,
    'The change request has no reason.' AS why, 1::bigint AS cases
FROM submitted c
"""

_ACCESS_REVIEWED_SQL: Final = f"""
SELECT 'project' AS about, p.slug AS id, p.slug AS label, p.created_at AS at,
    CASE WHEN EXISTS (SELECT FROM audit_event e WHERE e.project = p.slug
        AND e.type = 'releases.access_review_signed'
        AND e.recorded_at < {PERIOD_END_SQL} AND e.recorded_at > oldest) THEN true
        WHEN p.created_at <= oldest THEN false END AS holds,
    CASE WHEN p.created_at > oldest THEN 'The first access review has not been signed. It is not overdue.'
        ELSE 'No access review was signed in the last {MAX_ACCESS_REVIEW_AGE_DAYS} days.' END AS why,
    1::bigint AS cases
FROM catalog_project p, LATERAL (SELECT least({PERIOD_END_SQL}, p.archived_at, statement_timestamp())
    - interval '{MAX_ACCESS_REVIEW_AGE_DAYS} days' AS oldest) review
WHERE {IN_PROJECTS_SQL.format("p.slug")} AND p.created_at < {PERIOD_END_SQL}
    AND coalesce(p.archived_at, 'infinity') >= {PERIOD_START_SQL}
"""

SOURCE: Final = ControlCheckGroup(
    shared={
        "activations": _ACTIVATIONS_SQL,
        "signatures": _APPROVALS_SQL,
        "submitted": _REQUESTS_SQL,
    },
    checks=(
        ControlCheck(
            name="policies-activated-by-event",
            title="Every policy activation is in the audit log with its version and digest",
            cases="policy activations",
            source=("releases_policyactivation", "releases_policyversion", "audit_event"),
            sql=_ACTIVATION_RECORDED_SQL,
            needs=("activations",),
        ),
        ControlCheck(
            name="policies-activated-by-others",
            title="No user alone activated a first or weaker policy version that they wrote",
            cases="policy activations",
            source=("releases_policyactivation", "releases_policyversion"),
            sql=_ACTIVATED_BY_OTHERS_SQL,
            needs=("activations",),
        ),
        ControlCheck(
            name="policies-tightened",
            title="Stricter policy versions that their author activated",
            cases="policy activations",
            source=("releases_policyactivation", "releases_policyversion"),
            sql=_TIGHTENED_SQL,
            needs=("activations",),
            informational=True,
        ),
        ControlCheck(
            name="tiers-lowered",
            title="Environments that left the production tier",
            cases="tier changes",
            source=("catalog_environment", "audit_event"),
            sql=_LEFT_PRODUCTION_SQL,
            informational=True,
        ),
        ControlCheck(
            name="environments-governed",
            title="Every environment has an active policy",
            cases="environments",
            source=("catalog_environment", "releases_policyactivation"),
            sql=_HAS_POLICY_SQL,
        ),
        ControlCheck(
            name="unprotected-production",
            title="Production environments that are not protected",
            cases="unprotected production environments",
            source=("catalog_environment",),
            sql=_UNPROTECTED_SQL,
            informational=True,
        ),
        ControlCheck(
            name="signatures-complete",
            title="Every approval is in the audit log with its name, time, meaning and approval statement",
            cases="approvals",
            source=("releases_approval", "releases_statement", "audit_event"),
            sql=_APPROVAL_RECORDED_SQL,
            needs=("signatures",),
        ),
        ControlCheck(
            name="signed-by-people",
            title="All approvals were given by human users",
            cases="approvals",
            source=("releases_approval", "catalog_user"),
            sql=_HUMAN_APPROVER_SQL,
            needs=("signatures",),
        ),
        ControlCheck(
            name="access-reviewed",
            title="Access was reviewed and signed off in the last quarter",
            cases="projects",
            source=("catalog_project", "audit_event"),
            sql=_ACCESS_REVIEWED_SQL,
        ),
        ControlCheck(
            name="reasons-given",
            title="Every change request has a reason",
            cases="change requests",
            source=("releases_changerequest",),
            sql=_HAS_REASON_SQL,
            needs=("submitted",),
        ),
    ),
)
