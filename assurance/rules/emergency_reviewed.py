"""Rule: every emergency change and immediate rollback gets a timely, independent review afterward."""

from typing import Final

from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck
from releases.audit_events import ReleaseEvent
from releases.models import ChangeKind

TITLE: Final = "Emergency changes were reviewed afterwards"
EMERGENCY_CHANGE_KIND: Final = ChangeKind.EMERGENCY
"""The kind of change that requires a review."""
REVIEWED_EVENT: Final = ReleaseEvent.REVIEWED

EMERGENCY_REVIEWED_CHECK: Final = ControlCheck(
    name="emergencies-reviewed",
    title=TITLE,
    cases="emergency changes",
    source=("deployments_deployment", "releases_changerequest", "releases_review"),
    needs=("carried", "changes"),
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN r.reviewed_at IS NOT NULL THEN r.reviewed_at <= r.due_at
        WHEN coalesce(r.due_at <= statement_timestamp(), NOT (c.deployment_runs OR c.report_only)) THEN false
    END AS holds,
    CASE WHEN r.reviewed_at IS NOT NULL THEN 'This ' || subject || ' was reviewed after the deadline.'
        WHEN r.due_at <= statement_timestamp() THEN 'The review of this ' || subject || ' is overdue.'
        WHEN c.report_only THEN 'Gatehouse opens no review for an emergency change in report-only mode.'
        WHEN r.id IS NOT NULL OR c.deployment_runs THEN 'The review of this ' || subject || ' is not due yet.'
        ELSE 'No review was opened for this ' || subject || '.' END AS why, 1::bigint AS cases
FROM (
    SELECT *, state IN ('running', 'waiting') AS deployment_runs,
        CASE kind WHEN 'rollback' THEN 'immediate rollback' ELSE 'emergency change' END AS subject
    FROM changes
) c LEFT JOIN releases_review r ON r.change_request_id = c.number
WHERE c.kind = '{EMERGENCY_CHANGE_KIND}'
    OR c.kind = 'rollback' AND (SELECT is_immediate FROM releases_changerequest WHERE number = c.number)
""",
)
