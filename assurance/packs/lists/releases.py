"""The evidence pack lists of change requests, the decisions on them, and access reviews.

A change belongs to a period if it has any event in it. A change without events should not exist, so
it is listed in every period.
"""

from typing import Final

from assurance.packs.lists.log import SEALED_INDEX_SQL
from assurance.packs.population import AuditPopulation, PopulationReconciliation, PopulationSource
from assurance.rules import approved_before_deployment, no_self_approval
from assurance.rules.environment_filter import (
    HAS_NAME_SQL,
    STATED_TIER_SQL,
)

# A change keeps the environment name that its approvers saw. Released verifiers also expect the
# changes of every environment that has the tier now.
CHANGES_IN_SCOPE_CTE: Final = f"""
chosen AS MATERIALIZED (
    SELECT cr.number, 'change-request/' || cr.number AS stream, cr.environment_id, cr.release_id,
        p.slug AS project, coalesce((
            SELECT e.facts #>> '{{data,environment}}' FROM audit_event e
            WHERE cardinality(en.former_names) > 0 AND e.stream = 'change-request/' || cr.number
                AND e.type = 'releases.submitted'
                AND e.facts #>> '{{data,environment}}' = ANY(en.former_names)
            LIMIT 1), en.name) AS environment
    FROM releases_changerequest cr
        JOIN catalog_project p ON p.id = cr.project_id
        JOIN catalog_environment en ON en.id = cr.environment_id
    WHERE (%(project)s::text IS NULL OR p.slug = %(project)s)
        AND {HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR %(tier)s IN (en.tier, {STATED_TIER_SQL}))
        AND (%(numbers)s::bigint[] IS NULL OR cr.number = ANY(%(numbers)s::bigint[]))
        AND (
            'change-request/' || cr.number IN (
                SELECT stream FROM audit_event
                WHERE starts_with(stream, 'change-request/')
                    AND recorded_at >= coalesce(%(since)s::timestamptz, '-infinity')
                    AND recorded_at < coalesce(%(until)s::timestamptz, 'infinity')
            )
            OR 'change-request/' || cr.number NOT IN (
                SELECT stream FROM audit_stream WHERE starts_with(stream, 'change-request/')
            )
        )
)
"""

DISPLAY_NAME_SQL: Final = (
    "coalesce(nullif({0}.full_name, ''), nullif(trim({0}.first_name || ' ' || {0}.last_name), ''),"
    " {0}.username)"
)
"""SQL equivalent of ``User.display_name``. Format it with the table alias."""

_CHANGE_REQUESTS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE},
told AS (
    SELECT e.stream, count(*) AS events,
        count(*) FILTER (WHERE l.idx IS NULL OR l.idx >= %(size)s) AS unsealed,
        min(l.idx) FILTER (WHERE l.idx < %(size)s) AS first_leaf,
        max(l.idx) FILTER (WHERE l.idx < %(size)s) AS last_leaf,
        max(e.recorded_at) FILTER (WHERE e.type = '{approved_before_deployment.RULES_MET_EVENT}')
            AS rules_met_at,
        min(e.recorded_at) FILTER (WHERE e.type = 'releases.deploying') AS deploying_at,
        bool_and({approved_before_deployment.RULES_MET_SQL.format("e")})
            FILTER (WHERE e.type = '{approved_before_deployment.DEPLOYMENT_STARTED_EVENT}') AS approved_first
    FROM chosen c JOIN audit_event e ON e.stream = c.stream LEFT JOIN audit_leaf l ON l.event_id = e.id
    GROUP BY e.stream
),
places AS (
    SELECT en.id, coalesce((
        SELECT e.facts #>> '{{data,changed,tier,0}}'
        FROM audit_event e LEFT JOIN audit_leaf l ON l.event_id = e.id
        WHERE e.stream = 'environment/' || en.id AND e.type = 'catalog.environment_changed'
            AND e.facts #> '{{data,changed,tier}}' IS NOT NULL AND (l.idx IS NULL OR l.idx >= %(size)s)
        ORDER BY e.id LIMIT 1), en.tier) AS tier
    FROM catalog_environment en WHERE en.id IN (SELECT environment_id FROM chosen)
),
signed AS (
    SELECT a.change_request_id AS number, count(*) AS given,
        string_agg(u.pseudonym, ' ' ORDER BY u.pseudonym COLLATE "C") AS people,
        array_agg(a.person_id) AS ids,
        min(a.given_at) AS first_at, max(a.given_at) AS last_at
    FROM chosen c JOIN releases_approval a ON a.change_request_id = c.number
        JOIN catalog_user u ON u.id = a.person_id
    WHERE {no_self_approval.VALID_APPROVAL_SQL.format("a")}
    GROUP BY a.change_request_id
),
gates AS (
    SELECT g.change_request_id AS number, count(*) FILTER (WHERE g.outcome = 'waived') AS waived,
        count(*) FILTER (WHERE g.outcome = 'pass' AND g.applicable) AS passed,
        string_agg(g.name, '; ' ORDER BY g.position) FILTER (WHERE NOT g.applicable) AS inapplicable
    FROM chosen c JOIN releases_gateresult g ON g.change_request_id = c.number
    GROUP BY g.change_request_id
)
SELECT 'CR-' || c.number AS change_request, c.project, c.environment, en.tier,
    p.risk_tier, cr.kind, r.version AS release, r.content_digest, cr.state,
    asker.pseudonym AS requested_by, {DISPLAY_NAME_SQL.format("asker")} AS requested_by_name, cr.requested_at,
    sealer.pseudonym AS sealed_by, pol.name AS policy, pv.number AS policy_version,
    pv.digest AS policy_digest, st.digest AS statement_digest,
    (SELECT coalesce(sum((rule ->> 'required')::int), 0)
        FROM jsonb_array_elements(cr.rules) rule) AS approvals_required,
    coalesce(s.given, 0) AS approvals_given, coalesce(s.people, '') AS approved_by,
    cr.requested_by_id = ANY(s.ids) AS approver_is_requester,
    r.sealed_by_id = ANY(s.ids) AS approver_is_sealer,
    s.first_at AS first_approved_at, s.last_at AS last_approved_at, t.rules_met_at,
    t.deploying_at AS deployment_started_at, cr.deployed_at,
    t.approved_first AS approval_before_deployment,
    coalesce(g.waived, 0) AS gates_waived,
    coalesce(t.events, 0) AS events, coalesce(t.unsealed, 0) AS unsealed_events,
    t.first_leaf, t.last_leaf,
    (SELECT coalesce(string_agg((b ->> 'name') || ' v' || (b ->> 'version') || ' ' || (b ->> 'digest'),
            '; ' ORDER BY b ->> 'name'), '')
        FROM jsonb_array_elements(st.document -> 'baselines') b) AS baselines,
    NOT cr.report_only AND coalesce(st.document #> '{{standard,result}}' = 'true', false) AS standard_change,
    coalesce(g.passed, 0) AS gates_passed, coalesce(g.inapplicable, '') AS gates_not_applicable,
    (SELECT coalesce(string_agg(u.pseudonym, ' ' ORDER BY u.pseudonym COLLATE "C"), '')
        FROM releases_approval a JOIN catalog_user u ON u.id = a.person_id
        WHERE a.change_request_id = c.number AND a.decision = 'confirmed' AND a.voided_at IS NULL
    ) AS confirmed_by, cr.report_only, 'release/' || r.id AS release_id
FROM chosen c
    JOIN releases_changerequest cr ON cr.number = c.number
    JOIN catalog_project p ON p.id = cr.project_id
    JOIN places en ON en.id = cr.environment_id
    JOIN releases_release r ON r.id = cr.release_id
    JOIN catalog_user asker ON asker.id = cr.requested_by_id
    JOIN catalog_user sealer ON sealer.id = r.sealed_by_id
    LEFT JOIN releases_policyversion pv ON pv.id = cr.policy_version_id
    LEFT JOIN releases_policy pol ON pol.id = pv.policy_id
    LEFT JOIN releases_statement st ON st.id = cr.statement_id
    LEFT JOIN told t ON t.stream = c.stream
    LEFT JOIN signed s ON s.number = c.number
    LEFT JOIN gates g ON g.number = c.number
ORDER BY c.number
"""

_APPROVALS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE},
recorded AS (
    SELECT e.id, e.uid, e.facts #>> '{{data,approval}}' AS approval, {SEALED_INDEX_SQL} AS idx,
        e.leaf_hash
    FROM chosen c JOIN audit_event e ON e.stream = c.stream LEFT JOIN audit_leaf l ON l.event_id = e.id
    WHERE e.type IN ('releases.approved', 'releases.rejected')
)
SELECT a.id AS approval, 'CR-' || c.number AS change_request, u.pseudonym AS person,
    a.person_name AS printed_name, array_to_string(a.roles, ' ') AS roles, a.decision,
    CASE a.decision WHEN 'approved' THEN 'approval' ELSE 'rejection' END AS meaning,
    st.digest AS statement_digest, a.given_at, a.voided_at, a.void_reason,
    e.uid AS event, e.idx AS leaf_index, encode(e.leaf_hash, 'hex') AS leaf_hash, a.reauthentication
FROM chosen c
    JOIN releases_approval a ON a.change_request_id = c.number AND a.decision <> 'confirmed'
    JOIN releases_statement st ON st.id = a.statement_id
    JOIN catalog_user u ON u.id = a.person_id
    LEFT JOIN recorded e ON e.approval = a.id::text
ORDER BY a.id
"""

_GATE_RESULTS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}
SELECT 'CR-' || c.number AS change_request, g.name AS gate,
    'artifact-version/' || i.artifact_version_id AS artifact_version_id,
    CASE WHEN g.applicable THEN g.outcome ELSE 'not_applicable' END AS outcome,
    g.evidence_id AS evidence, g.waiver_id AS waiver
FROM chosen c JOIN releases_gateresult g ON g.change_request_id = c.number
    LEFT JOIN releases_releaseitem i ON i.id = g.item_id
ORDER BY c.number, g.position, g.id
"""

_WAIVERS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE},
used AS (
    SELECT w.id FROM chosen c JOIN releases_waiver w ON w.change_request_id = c.number
    WHERE NOT w.needs_confirmation
    UNION
    SELECT g.waiver_id FROM chosen c JOIN releases_gateresult g ON g.change_request_id = c.number
)
SELECT w.id AS waiver, 'CR-' || w.change_request_id AS change_request, w.gate,
    a.name || ' ' || v.version AS version, en.name AS environment, w.outcome,
    w.compensating_control <> '' AS compensated, u.pseudonym AS waived_by, w.waived_at, w.expires_at,
    w.ended_at, (SELECT pseudonym FROM catalog_user WHERE id = w.confirmed_by_id) AS confirmed_by
FROM used
    JOIN releases_waiver w ON w.id = used.id
    JOIN catalog_environment en ON en.id = w.environment_id
    JOIN catalog_user u ON u.id = w.waived_by_id
    LEFT JOIN catalog_artifactversion v ON v.id = w.artifact_version_id
    LEFT JOIN catalog_artifact a ON a.id = v.artifact_id
ORDER BY w.id
"""

_REVIEWS: Final = f"""
SELECT v.id AS access_review, p.slug AS project, u.pseudonym AS owner, v.state, v.opened_at, v.due_at,
    v.signed_at, v.digest, jsonb_array_length(v.document -> 'rights') AS kept,
    jsonb_array_length(v.document -> 'revoked') AS revoked,
    jsonb_array_length(v.document -> 'combinations') AS combinations,
    e.uid AS event, {SEALED_INDEX_SQL} AS leaf_index
FROM releases_accessreview v
    JOIN catalog_project p ON p.id = v.project_id
    JOIN catalog_user u ON u.id = v.owner_id
    LEFT JOIN audit_event e
        ON e.stream = 'access-review/' || v.id AND e.type = 'releases.access_review_signed'
    LEFT JOIN audit_leaf l ON l.event_id = e.id
WHERE (%(project)s::text IS NULL OR p.slug = %(project)s)
    AND v.opened_at < coalesce(%(until)s::timestamptz, 'infinity')
    AND coalesce(v.signed_at, 'infinity') >= coalesce(%(since)s::timestamptz, '-infinity')
ORDER BY v.id
"""

_STREAMS: Final = f"""
WITH {CHANGES_IN_SCOPE_CTE}
SELECT number, stream, true FROM chosen
UNION ALL SELECT number, 'release/' || release_id, true FROM chosen
UNION ALL SELECT c.number, 'artifact-version/' || i.artifact_version_id, true
    FROM chosen c JOIN releases_releaseitem i ON i.release_id = c.release_id
UNION ALL SELECT number, 'environment/' || environment_id, false FROM chosen
UNION ALL SELECT c.number, 'inventory-model/' || m.id, false
    FROM chosen c JOIN releases_releaseitem i ON i.release_id = c.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN model_inventory_inventorymodel m ON m.artifact_id = v.artifact_id
    WHERE m.id IN (SELECT inventory_model_id FROM releases_validation)
"""

_IN_PROJECT: Final = "(%(project)s::text IS NULL OR {} = %(project)s)"

_COLUMNS: Final = {
    "access_review": "ID of the access review",
    "approval": "ID of the approval",
    "approval_before_deployment": (
        "Y if all approval rules were met before deployment started, otherwise N; empty if it "
        "never started"
    ),
    "approvals_given": "Number of valid approvals",
    "approvals_required": "Total number of approvals that the policy requires",
    "approved_by": "Pseudonyms of the users with valid approvals",
    "approver_is_requester": "Y if an approver also requested the change (a violation)",
    "approver_is_sealer": "Y if an approver also created the release (a violation, except in a rollback)",
    "baselines": "Name, version and digest of each baseline policy that also applied",
    "change_request": "Change request number, such as CR-12",
    "compensated": "Y if a compensating control was given; its text is in the audit log",
    "combinations": "Number of separation-of-duties conflicts shown to the reviewer",
    "content_digest": "SHA-256 of the release content, to which approvals are bound",
    "decision": "approved or rejected",
    "deployed_at": "Time the change was deployed (UTC); empty if it was not",
    "deployment_started_at": "Time the first deployment started (UTC)",
    "digest": "Content digest",
    "due_at": "Due date (UTC)",
    "environment": "Target environment; for a change, its name at the time",
    "events": "Number of audit events",
    "ended_at": "Time the waiver was ended early (UTC)",
    "evidence": "ID of the evidence",
    "expires_at": "Expiry time (UTC)",
    "first_approved_at": "Time of the first valid approval (UTC)",
    "first_leaf": "Log index of the first entry",
    "gate": "Name of the gate",
    "gates_waived": "Number of gates that were waived",
    "kept": "Number of access grants kept",
    "kind": "Type of change: promotion, rollback or emergency",
    "last_approved_at": "Time of the last valid approval (UTC)",
    "last_leaf": "Log index of the last entry that the pack's checkpoint covers",
    "opened_at": "Time the review started (UTC)",
    "owner": "Pseudonym of the review owner",
    "person": "Pseudonym of the approver",
    "policy": "Policy that applied to the change",
    "policy_digest": "SHA-256 of the policy version",
    "policy_version": "Version of the policy",
    "printed_name": "Name of the approver at the time",
    "release": "Version of the release",
    "release_id": "Key of the release, which is also its event stream",
    "requested_at": "Time of the request (UTC)",
    "requested_by": "Pseudonym of the requester",
    "requested_by_name": "Current name of the requester",
    "revoked": "Number of access grants revoked",
    "risk_tier": "Risk tier of the project, as set by its owners",
    "roles": "Roles of the approver",
    "rules_met_at": "Time all approval rules were last met (UTC)",
    "sealed_by": "Pseudonym of the release creator",
    "signed_at": "Time the owner signed the review (UTC); empty while it is open",
    "standard_change": "Y when the policy classified it as a standard change, which needs no approval",
    "state": "Current state",
    "statement_digest": "Approval statement hash (release, environment, target, policy, gates, kind)",
    "tier": "Tier of the environment when the checkpoint was signed",
    "unsealed_events": (
        "Number of entries that the pack's checkpoint does not cover, so the pack cannot prove them"
    ),
    "version": "Version of the artifact",
    "void_reason": "Reason the approval was invalidated",
    "waived_at": "Time of the waiver (UTC)",
    "waived_by": "Pseudonym of the user who granted the waiver",
    "waiver": "ID of the waiver",
    "voided_at": "Time the approval was invalidated (UTC); empty while it is valid",
    "gates_passed": "Number of gates that checked something and passed",
    "confirmed_by": "Pseudonyms of those who endorsed it as the second person; not approvers",
    "gates_not_applicable": "Gates that were not applicable, because they checked nothing",
    "report_only": "Y if the policy was not enforced and no approval was requested",
}

SOURCE: Final = PopulationSource(
    columns=_COLUMNS,
    populations=(
        AuditPopulation(
            name="change_requests",
            title="Change requests with activity in the period",
            source=("releases_changerequest", "releases_approval", "audit_event", "audit_leaf"),
            sql=_CHANGE_REQUESTS,
        ),
        AuditPopulation(
            name="approvals",
            title="Approvals and rejections of these change requests",
            source=("releases_approval", "audit_event", "audit_leaf"),
            sql=_APPROVALS,
            columns={
                "meaning": "Meaning of the electronic signature (21 CFR 11.50): approval or rejection",
                "reauthentication": "How the approver re-authenticated: passkey, totp, recovery_code, "
                "password or sso; empty if they did not",
            },
        ),
        AuditPopulation(
            name="gate_results",
            title="Gate results of these change requests",
            source=("releases_gateresult",),
            sql=_GATE_RESULTS,
            columns={
                "evidence": "ID of the newest report that the gate read",
                "outcome": "pass, warn, fail, error, inconclusive, waived or not_applicable",
            },
        ),
        AuditPopulation(
            name="waivers",
            title="Gate waivers for these change requests",
            source=("releases_waiver", "releases_gateresult"),
            sql=_WAIVERS,
            columns={
                "version": (
                    "Artifact version that the waiver covers in all requests; empty for this "
                    "request only"
                ),
                "change_request": (
                    "Change request on which it was granted, which can be outside the scope if the waiver "
                    "covers a version; gate_results.csv shows where it was used"
                ),
                "outcome": "Result of the gate when it was waived",
            },
        ),
        AuditPopulation(
            name="access_reviews",
            title="Access reviews and their results",
            source=("releases_accessreview", "audit_event", "audit_leaf"),
            sql=_REVIEWS,
            columns={"digest": "SHA-256 of the signed document"},
        ),
    ),
    reconciliations=(
        PopulationReconciliation(
            check="Change requests: audit log vs. database",
            expected=f"""SELECT count(*) FROM audit_event
                WHERE type = 'releases.submitted' AND {_IN_PROJECT.format("project")}
                AND (%(environment)s::text IS NULL OR facts #>> '{{data,environment}}' IN (
                    SELECT unnest(en.former_names || en.name) FROM catalog_environment en
                    JOIN catalog_project p ON p.id = en.project_id
                    WHERE p.slug = %(project)s AND {HAS_NAME_SQL}))
                AND (%(numbers)s::bigint[] IS NULL OR stream IN
                    (SELECT 'change-request/' || n FROM unnest(%(numbers)s::bigint[]) n))""",
            actual=f"""SELECT count(*) FROM releases_changerequest cr
                JOIN catalog_project p ON p.id = cr.project_id
                JOIN catalog_environment en ON en.id = cr.environment_id
                WHERE {_IN_PROJECT.format("p.slug")}
                AND {HAS_NAME_SQL}
                AND (%(numbers)s::bigint[] IS NULL OR cr.number = ANY(%(numbers)s::bigint[]))""",
        ),
        PopulationReconciliation(
            check="Approvals and rejections of the listed change requests: audit log vs. database",
            expected=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN audit_event e ON e.stream = c.stream
                WHERE e.type IN ('releases.approved', 'releases.rejected')""",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN releases_approval a ON a.change_request_id = c.number AND a.decision <> 'confirmed'""",
        ),
        PopulationReconciliation(
            check="Approvals by the requester or release creator: none expected",
            expected="SELECT 0",
            actual=f"""WITH {CHANGES_IN_SCOPE_CTE} SELECT count(*) FROM chosen c
                JOIN releases_changerequest cr ON cr.number = c.number
                JOIN releases_release r ON r.id = cr.release_id
                JOIN releases_approval a ON a.change_request_id = c.number
                WHERE {no_self_approval.VALID_APPROVAL_SQL.format("a")}
                  AND {no_self_approval.SELF_APPROVAL_SQL.format(signature="a", change="cr", release="r")}""",
        ),
    ),
    streams=_STREAMS,
)
