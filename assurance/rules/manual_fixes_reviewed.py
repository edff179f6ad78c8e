"""Rule: every manual fix gets a timely, independent review.

A fix belongs to the period in which it was recorded, so that an earlier date cannot hide it.
"""

from typing import Final

from assurance.rules.check import IN_PERIOD_SQL, IN_PROJECTS_SQL, ControlCheck
from assurance.rules.environment_filter import build_in_environment_sql

REVIEW_STATUS_SQL: Final = """CASE
    WHEN fix.reviewed_at IS NOT NULL THEN 'The manual fix was reviewed'
        || CASE WHEN fix.reviewed_at > fix.review_due_at THEN ' after the deadline' ELSE '' END
        || CASE fix.outcome WHEN 'accepted' THEN ' and accepted.' ELSE '; follow-up needed.' END
    WHEN fix.review_due_at <= statement_timestamp() THEN 'The review of the manual fix is overdue.'
    ELSE 'The review of the manual fix is not due yet.' END"""

MANUAL_FIXES_REVIEWED_CHECK: Final = ControlCheck(
    name="manual-fixes-reviewed",
    title="Manual fixes were reviewed afterwards",
    cases="manual fixes",
    source=("manual_fixes_manualfix",),
    sql=f"""
SELECT 'finding' AS about, fix.finding_id::text AS id, p.slug || '/' || en.name AS label,
    fix.recorded_at AS at,
    CASE WHEN fix.reviewed_at IS NOT NULL THEN fix.reviewed_at <= fix.review_due_at
        WHEN fix.review_due_at <= statement_timestamp() THEN false END AS holds,
    {REVIEW_STATUS_SQL} AS why, 1::bigint AS cases
FROM manual_fixes_manualfix fix JOIN catalog_environment en ON en.id = fix.environment_id
    JOIN catalog_project p ON p.id = en.project_id
WHERE {IN_PERIOD_SQL.format("fix.recorded_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_environment_sql("fix.recorded_at")}
""",
)
