"""Inbox section: notifies approvers of freeze overrides on requests that they approved."""

from typing import Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary


class OverridesSection(InboxSection):
    """Overrides from the last seven days."""

    name = "let_through"
    title = "Freeze overrides"
    position = 35
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE mine.decision IS NOT NULL AND EXISTS (SELECT FROM releases_override o
            WHERE o.change_request_id = cr.number
              AND o.given_at > statement_timestamp() - interval '7 days')"""
    note_sql = """(SELECT coalesce(nullif(u.full_name, ''), u.username) || ': ' || o.reason
        FROM releases_override o JOIN catalog_user u ON u.id = o.given_by_id
        WHERE o.change_request_id = cr.number ORDER BY o.id DESC LIMIT 1)"""
    has_pages = False

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        return f"Overridden by {note}"


SECTION: Final = OverridesSection()
