"""Inbox section: open requests that the user reviewed or contributed to."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.explanation import describe_wait
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary
from releases.models import ApprovalDecision
from releases.models.change_request import WAITS_FOR_CALLER_SQL
from releases.states import OPEN_STATES, ChangeRequestState

_OWN_DECISIONS: Final[Mapping[str, str]] = {
    ApprovalDecision.APPROVED: "You approved.",
    ApprovalDecision.ENDORSED: "You endorsed.",
}


class InProgressSection(InboxSection):
    """Requests that are waiting for other users or for deployment."""

    name = "on_its_way"
    title = "In progress"
    position = 40
    source = f"""mine JOIN releases_changerequest cr USING (number)
        WHERE cr.state = ANY(%(on_its_way)s) AND NOT {WAITS_FOR_CALLER_SQL}"""
    note_sql = "mine.decision"

    def get_parameters(self) -> Mapping[str, Any]:
        deploying_states = {ChangeRequestState.DEPLOYING, ChangeRequestState.VERIFYING}
        return {"on_its_way": [str(state) for state in sorted(OPEN_STATES | deploying_states)]}

    def describe(self, row: RequestSummary, note: str, user: User) -> str:
        return f"{_OWN_DECISIONS.get(note, '')} {describe_wait(row)}".strip()


SECTION: Final = InProgressSection()
