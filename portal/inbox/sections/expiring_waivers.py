"""Inbox section: the user's waivers that expire soon."""

from typing import Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary


class ExpiringWaiversSection(InboxSection):
    """Waivers that expire within seven days."""

    name = "waivers_ending"
    title = "Your expiring waivers"
    position = 36
    source = """releases_waiver w JOIN releases_changerequest cr ON cr.number = w.change_request_id
        WHERE w.waived_by_id = %(caller)s AND w.ended_at IS NULL AND w.expires_at > statement_timestamp()
          AND w.expires_at < statement_timestamp() + interval '7 days'"""
    order = "w.expires_at"
    note_sql = """w.gate || ' expires on '
        || to_char(w.expires_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI') || ' UTC'
    """
    has_pages = False

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        return f"The waiver of the gate {note}."


SECTION: Final = ExpiringWaiversSection()
