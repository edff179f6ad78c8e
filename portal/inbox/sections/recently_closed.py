"""Inbox section: closed requests that the user reviewed or contributed to."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary
from releases.states import FINAL_STATES


class RecentlyClosedSection(InboxSection):
    name = "decided"
    title = "Recently closed"
    position = 90
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE cr.state = ANY(%(final)s)"""
    order = "cr.state_since DESC, cr.number DESC"
    page_size = 5
    has_pages = False

    def get_parameters(self) -> Mapping[str, Any]:
        return {"final": [str(state) for state in FINAL_STATES]}

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        """Return no message; the state badge is enough."""
        return ""


SECTION: Final = RecentlyClosedSection()
