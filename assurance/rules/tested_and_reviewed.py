"""Rule: a change passed its tests and, if its policy reads them, its pull request reviews."""

from typing import Final

from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck
from assurance.rules.no_self_approval import VALID_APPROVAL_SQL
from report_formats.discovery import get_test_kinds

TESTS_FAILED_EXCEPTION: Final = "The change was deployed with failed tests."
_TEST_KINDS: Final = tuple(get_test_kinds())

# Requests from 0.4.0 and earlier stored no status, so their gate results and reports decide.
TEST_STATUS_SQL: Final = f"""coalesce(nullif(cr.tests, ''), (
    SELECT CASE WHEN bool_or(has_failed AND NOT is_waived) THEN 'failed' WHEN bool_or(is_waived) THEN 'waived'
        WHEN bool_and(has_passed) THEN 'passed' ELSE 'not_checked' END
    FROM (
        SELECT EXISTS (SELECT FROM releases_evidence e
                WHERE e.artifact_version_id = i.artifact_version_id AND e.kind = 'junit'
                    AND e.outcome IN ('fail', 'error') AND e.added_at <= c.at
                    AND coalesce((SELECT added_at > c.at FROM releases_evidence WHERE id = e.replaced_by_id),
                        true) OFFSET 0) AS has_failed,
            'waived' = ANY(outcomes) AS is_waived, 'pass' = ANY(outcomes) AS has_passed
        FROM releases_releaseitem i, LATERAL (SELECT ARRAY(
            SELECT g.outcome FROM releases_gateresult g
            WHERE g.change_request_id = cr.number AND coalesce(g.item_id, i.id) = i.id
                AND (SELECT kind FROM releases_evidence WHERE id = g.evidence_id) IN {_TEST_KINDS}
        ) AS outcomes OFFSET 0) gates
        WHERE i.release_id = cr.release_id
    ) items))"""
"""The ``TestingStatus`` of the change request ``cr`` at its deployment ``c``."""

_TABLES: Final = ("deployments_deployment", "releases_changerequest")
_NEEDS: Final = ("carried", "changes", "audited_changes")

# A rollback or an import adds no content, so it needs no tests of its own.
TESTS_CHECK: Final = ControlCheck(
    name="tests-passed",
    title="Every change passed its tests, or they were waived",
    cases="deployed changes",
    source=_TABLES,
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, nullif(tests, 'not_checked') <> 'failed' AS holds,
    CASE tests WHEN 'failed' THEN '{TESTS_FAILED_EXCEPTION}'
        ELSE 'No gate checked a test report for every changed artifact.' END AS why, 1::bigint AS cases
FROM (SELECT number, c.at, c.kind, {TEST_STATUS_SQL} AS tests
    FROM audited_changes c JOIN releases_changerequest cr USING (number)
    WHERE cr.imported IS NULL OFFSET 0) c
WHERE tests <> 'not_checked' OR kind <> 'rollback'
""",
)

# An approval makes up for an inconclusive result, which every first deployment and rebuild has.
CODE_REVIEW_CHECK: Final = ControlCheck(
    name="code-reviewed",
    title="Every commit came through a reviewed pull request",
    cases="changes under a code review gate",
    source=_TABLES,
    needs=_NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, nullif(cr.code_review ->> 'status', 'inconclusive') = 'passed' AS holds,
    concat_ws(' ', CASE cr.code_review ->> 'status' WHEN 'failed' THEN 'Code review failed.'
        ELSE 'Code review was inconclusive.' END, cr.code_review #>> '{{problems,0,message}}') AS why,
    1::bigint AS cases
FROM audited_changes c JOIN releases_changerequest cr USING (number)
WHERE cr.code_review ->> 'status' IN ('passed', 'failed')
    OR cr.code_review ->> 'status' = 'inconclusive' AND NOT cr.report_only AND NOT EXISTS (
        SELECT FROM releases_approval a
        WHERE a.change_request_id = number AND {VALID_APPROVAL_SQL.format("a")} OFFSET 0)
""",
)
