"""Inbox section: open requests that the user reviewed or contributed to."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from portal.inbox.section import Section
from releases.rows import Listed, held_up_by
from releases.states import OPEN, ChangeRequestState

_SIGNED: Final = "You approved this request."


class OnItsWay(Section):
    """Requests that are waiting for other users or for deployment."""

    name = "on_its_way"
    title = "In progress"
    position = 40
    source = """mine JOIN releases_changerequest cr USING (number)
        WHERE cr.state = ANY(%(on_its_way)s)
          AND NOT (cr.state = 'awaiting_approval' AND cr.waiting_for @> ARRAY[%(caller)s]::bigint[])"""
    about = f"""concat_ws(' ',
        CASE WHEN mine.signed THEN '{_SIGNED}' END,
        CASE WHEN cr.state = 'scheduled' THEN cr.held_by ->> 0 END)"""

    def parameters(self) -> Mapping[str, Any]:
        deploying_states = {ChangeRequestState.DEPLOYING, ChangeRequestState.VERIFYING}
        return {"on_its_way": [str(state) for state in sorted(OPEN | deploying_states)]}

    def sentence(self, row: Listed, note: str, user: User) -> str:
        """Describe the pending approvers or the scheduled start."""
        has_restriction = row.state == ChangeRequestState.SCHEDULED and note not in {"", _SIGNED}
        return note if has_restriction else " ".join(filter(None, (note, held_up_by(row))))


SECTION: Final = OnItsWay()
