"""Inbox section: open requests that the user reviewed or contributed to."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary, summarize_blockers
from releases.states import OPEN_STATES, ChangeRequestState

_APPROVED_MESSAGE: Final = "You approved this request."


class InProgressSection(InboxSection):
    """Requests that are waiting for other users or for deployment."""

    name = "on_its_way"
    title = "In progress"
    position = 40
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE cr.state = ANY(%(on_its_way)s)
          AND NOT (cr.state = 'awaiting_approval' AND cr.waiting_for @> ARRAY[%(caller)s]::bigint[])"""
    note_sql = f"""concat_ws(' ',
        CASE WHEN mine.signed THEN '{_APPROVED_MESSAGE}' END,
        CASE WHEN cr.state = 'scheduled' THEN cr.held_by ->> 0 END)"""

    def get_parameters(self) -> Mapping[str, Any]:
        deploying_states = {ChangeRequestState.DEPLOYING, ChangeRequestState.VERIFYING}
        return {"on_its_way": [str(state) for state in sorted(OPEN_STATES | deploying_states)]}

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        """Describe the pending approvers or the scheduled start."""
        has_restriction = row.state == ChangeRequestState.SCHEDULED and note not in {
            "",
            _APPROVED_MESSAGE,
        }
        return note if has_restriction else " ".join(filter(None, (note, summarize_blockers(row))))


SECTION: Final = InProgressSection()
