"""Inbox section: emergency changes and immediate rollbacks that the user must review."""

from typing import Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary


class EmergencyReviewsSection(InboxSection):
    """Post-incident reviews assigned to the user."""

    name = "to_review"
    title = "Emergency changes and rollbacks to review"
    position = 15
    source = """releases_review rv JOIN releases_changerequest cr ON cr.number = rv.change_request_id
        WHERE rv.reviewed_at IS NULL AND rv.owner_id = %(caller)s"""
    order = "rv.due_at"
    note_sql = "to_char(rv.due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI') || ' UTC'"
    needs_action = True
    action_label = "Review"

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        return f"Review it by {note}, or the project's normal changes are blocked."


SECTION: Final = EmergencyReviewsSection()
