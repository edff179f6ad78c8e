"""Rule: a change passed its tests and, if its policy reads them, its pull request reviews."""

from typing import Final

from assurance.rules import change_records
from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck

TESTS_FAILED_EXCEPTION: Final = "The change was deployed with failed tests."
_NEEDS: Final = (*change_records.NEEDS, "audited_changes")

# A rollback or an import adds no content, so it needs no tests of its own.
TESTS_CHECK: Final = ControlCheck(
    name="tests-passed",
    title="Every change passed its tests, or they were waived",
    cases="deployed changes",
    source=change_records.TABLES,
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, nullif(tests, 'not_checked') <> 'failed' AS holds,
    CASE tests WHEN 'failed' THEN '{TESTS_FAILED_EXCEPTION}'
        ELSE coalesce(missing, 'No gate checked a test report for every changed artifact.') END AS why,
    1::bigint AS cases
FROM audited_changes c WHERE NOT is_import AND (tests <> 'not_checked' OR kind <> 'rollback')
""",
)

# An approval makes up for an inconclusive result, which every first deployment and rebuild has.
CODE_REVIEWS_SQL: Final = """
SELECT number, at, status, result ->> 'independent' AS independent,
    status = 'failed' AND has_approver AND NOT report_only AND code_review -> 'is_waived' = 'false'
        AS is_fallback,
    concat_ws(' ', CASE status WHEN 'failed' THEN 'Code review failed.'
        ELSE 'Code review was inconclusive.' END, code_review #>> '{problems,0,message}') AS problem
FROM audited_changes, LATERAL (SELECT code_review ->> 'status') review (status)
WHERE status IN ('passed', 'failed') OR status = 'inconclusive' AND NOT report_only AND NOT has_approver
"""
"""``is_fallback`` means that the policy asked for an approval instead, and got it."""
FALLBACK_NOTE_SQL: Final = "problem || ' The change was approved instead, as the policy provides.'"

CODE_REVIEW_CHECK: Final = ControlCheck(
    name="code-reviewed",
    title="Every commit came through a reviewed pull request, or was approved independently instead",
    cases="changes under a code review gate",
    source=change_records.TABLES,
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, CASE WHEN is_fallback THEN nullif(independent = 'yes', false)
        ELSE nullif(status, 'inconclusive') = 'passed' END AS holds,
    problem || CASE WHEN is_fallback THEN ' The approval is not shown to be independent.' ELSE '' END AS why,
    1::bigint AS cases
FROM ({CODE_REVIEWS_SQL}) c
""",
)

FALLBACKS_CHECK: Final = ControlCheck(
    name="fallbacks-used",
    title="Changes that an approver reviewed after a failed code review",
    cases="deployed changes",
    source=change_records.TABLES,
    needs=_NEEDS,
    informational=True,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, true AS holds, {FALLBACK_NOTE_SQL} AS why, 0::bigint AS cases
FROM ({CODE_REVIEWS_SQL}) c WHERE is_fallback
""",
)
