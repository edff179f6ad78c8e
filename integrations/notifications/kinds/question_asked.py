"""Notification: a user asks a question or requests changes on a change request."""

from collections.abc import Collection
from typing import Final

from catalog.models import User
from integrations.notifications.kind import ChangeRequestNotification, get_requester_ids
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Comment


class QuestionAskedNotification(ChangeRequestNotification):
    """A question goes to its addressee; a request for changes goes to the requester."""

    name = "asked"
    title = "Question or requested changes on a change request"
    position = 15
    events = (ReleaseEvent.ASKED, ReleaseEvent.CHANGES_ASKED)
    skips_actor = True
    needs_action = True
    verb = "asked"
    action = "Reply"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the addressed user, all members with the addressed role, or the requester."""
        comment = _get_comment(context)
        if comment is None or context.request is None:
            return ()
        if comment.person_id:
            return {comment.person_id}
        if comment.role_id is None:
            return get_requester_ids(context.request)
        role = {"role": comment.role_id, "project": context.request.project_id, "ended_at": None}
        direct_members = User.objects.filter(
            **{f"memberships__{name}": value for name, value in role.items()}
        )
        team_lookup = {f"teams__memberships__{name}": value for name, value in role.items()}
        members = direct_members.union(User.objects.filter(**team_lookup)).order_by()
        return {user.pk for user in members}

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant until the comment is answered."""
        comment = _get_comment(context)
        return comment is not None and comment.is_unresolved

    def get_headline(self, request: ChangeRequest) -> str:
        return "needs your reply"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        author = context.personal_data.get("actor", "A user")
        return f"{author}: {context.personal_data.get('text', '')}"


def _get_comment(context: EventContext) -> Comment | None:
    return Comment.objects.filter(pk=context.data.get("comment", 0)).first()


KIND: Final = QuestionAskedNotification()
