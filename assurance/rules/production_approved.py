"""A production change needs an approval, unless its policy classified it as a standard change.

A rollback needs none if it restores content that was deployed there in one of these ways. An
immediate rollback is reviewed afterward instead.
`approved_first` is not enough: a policy without approval rules has all of its rules met.
"""

from typing import Final

from assurance.rules.approved_before_deployment import REPORT_ONLY_EXCEPTION
from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck
from assurance.rules.no_self_approval import VALID_APPROVAL_SQL
from deployments.models.deployment import HOLDS_KEY, StepType
from releases.context.exposure import UNDECIDED_HOLDS

_TABLES: Final = ("deployments_deployment", "releases_changerequest", "releases_statement")

# A statement is large, so it is only read for the few changes without an approval.
_PRODUCTION_CHANGES: Final = """
SELECT c.number, c.at, c.kind, c.approved, c.report_only,
    NOT c.report_only AND coalesce(st.document #> '{standard,result}' = 'true', false) AS standard,
    coalesce((st.document #>> '{policy,name}') || ' v' || (st.document #>> '{policy,version}'), '(none)')
        AS policy
FROM (
    SELECT number, at, kind, statement_id, report_only,
        EXISTS (SELECT FROM standing s WHERE s.number = changes.number) AS approved
    FROM changes WHERE is_production OFFSET 0
) c LEFT JOIN LATERAL (
    SELECT document FROM releases_statement WHERE id = c.statement_id AND NOT c.approved OFFSET 0
) st ON true
"""

_RESTORES_APPROVED_CONTENT_SQL: Final = f"""c.kind = 'rollback' AND NOT c.report_only AND NOT EXISTS (
    SELECT FROM releases_changerequest cr JOIN releases_releaseitem i USING (release_id)
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    WHERE cr.number = c.number AND NOT cr.is_immediate AND NOT EXISTS (
        SELECT FROM catalog_artifactversion same
            JOIN releases_releaseitem item ON item.artifact_version_id = same.id
            JOIN releases_changerequest earlier ON earlier.release_id = item.release_id
            JOIN releases_statement st ON st.id = earlier.statement_id
        WHERE same.artifact_id = v.artifact_id AND same.digest = v.digest AND NOT earlier.report_only
            AND earlier.environment_id = cr.environment_id AND earlier.deployed_at < c.at
            AND (st.document #> '{{standard,result}}' = 'true' OR EXISTS (SELECT FROM releases_approval a
                WHERE a.change_request_id = earlier.number AND {VALID_APPROVAL_SQL.format("a")}))))"""

_HOLD_CODES_SQL: Final = ", ".join(f"'{code}'" for code in UNDECIDED_HOLDS)
_IGNORES_HOLD_SQL: Final = f"""EXISTS (
    SELECT FROM deployments_deployment d JOIN deployments_deploymentstep s ON s.deployment_id = d.id
    WHERE d.change_request_id = c.number AND s.verb = '{StepType.ATTEST}' AND s.record -> '{HOLDS_KEY}'
        ?| ARRAY[{_HOLD_CODES_SQL}])"""

SHARED_CTES: Final = {"production_changes": _PRODUCTION_CHANGES}
_NEEDS: Final = ("carried", "changes", "standing", *SHARED_CTES)

PRODUCTION_APPROVED_CHECK: Final = ControlCheck(
    name="production-changes-approved",
    title="Every production change was approved, was a standard change or restored an approved one",
    cases="production changes",
    source=(*_TABLES, "releases_approval", "deployments_deploymentstep"),
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at,
    NOT ignores_hold AND (approved OR standard OR ({_RESTORES_APPROVED_CONTENT_SQL})) AS holds,
    CASE WHEN report_only THEN '{REPORT_ONLY_EXCEPTION}'
    WHEN ignores_hold THEN 'This change was deployed manually despite a failed gate or an unaccepted risk.'
    ELSE 'This ' || kind || ' was deployed without approval under the policy ' || policy
        || ' and was not a standard change.' END AS why, 1::bigint AS cases
FROM (SELECT *, {_IGNORES_HOLD_SQL} AS ignores_hold FROM production_changes c OFFSET 0) c
""",
)

STANDARD_REVIEWED_CHECK: Final = ControlCheck(
    name="standard-changes-reviewed",
    title="A second person reviewed the code of every standard change",
    cases="standard changes",
    source=_TABLES,
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, nullif(rec.code_review ->> 'status' = 'passed', false) AS holds,
    'This standard change has neither an approval nor a passed code review.' AS why, 1::bigint AS cases
FROM production_changes c LEFT JOIN releases_changerecord rec ON rec.change_request_id = c.number
WHERE c.standard AND NOT c.approved AND c.kind <> 'rollback'
""",
)

STANDARD_CHANGES_CHECK: Final = ControlCheck(
    name="standard-changes",
    title="Standard changes deployed to production without approval",
    cases="standard changes",
    source=_TABLES,
    needs=_NEEDS,
    informational=True,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, true AS holds,
    'Standard change under the policy ' || policy || '.' AS why, 0::bigint AS cases
FROM production_changes c WHERE standard AND NOT approved
""",
)
