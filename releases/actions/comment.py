"""Add a comment, a question or a request for changes to a change request."""

from django.db import transaction
from django.utils import timezone

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Membership, Role, User
from catalog.permissions import Permission, has_permission, require_permission
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.clearance.tracking import refresh_clearance
from releases.models import ChangeRequest, Comment, CommentKind
from releases.states import REEVALUATED_STATES
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.risks import refresh_related_risks

_EVENTS = {
    CommentKind.COMMENT: ReleaseEvent.COMMENTED,
    CommentKind.QUESTION: ReleaseEvent.ASKED,
    CommentKind.CHANGES_ASKED: ReleaseEvent.CHANGES_ASKED,
}


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def add_comment(
    number: int,
    *,
    text: str,
    kind: str = CommentKind.COMMENT,
    person: User | None = None,
    role: Role | None = None,
    answers: int | None = None,
    by: User,
) -> Comment:
    """Add a comment to the timeline and the audit log. A request for changes is a serious risk.

    Args:
        person, role: the recipient of a question.
        answers: ID of the comment being answered. A question is resolved by a reply from its
            recipient or its author; a request for changes only by its author.

    Raises:
        NotPermitted: the user cannot view the project, or requests changes without being an
            approver.
        InvalidInput: no text, an invalid recipient, or an unknown comment.
        InvalidState: changes are requested on a closed change request.
    """
    change_request = lock_change_request(number)
    require_permission(Permission.VIEW_PROJECT, by, change_request.project)
    body = check_text("text", text, max_length=4000).strip()
    if not body:
        raise InvalidInput.for_field("text", "Enter a comment.")
    if kind not in CommentKind.values:
        raise InvalidInput.for_field(
            "kind", f"The kind must be one of: {', '.join(CommentKind.values)}."
        )
    _check_recipient(change_request, kind, person, role)
    if kind == CommentKind.CHANGES_ASKED:
        require_permission(Permission.APPROVE_CHANGE, by, change_request.environment)
        if change_request.is_final:
            raise InvalidState(f"Cannot request changes because {change_request.label} is closed.")
    parent = _get_parent(change_request, answers)
    new_comment = Comment.objects.create(
        change_request=change_request,
        kind=kind,
        text=body,
        written_by=by,
        person=person,
        role=role,
        answers=parent,
    )
    recipient = {"whom": personal_name(person)} if person else {}
    record(
        _EVENTS[CommentKind(kind)],
        subject=change_request,
        by=by,
        private={"text": body, **recipient},
        comment=new_comment.pk,
        **({"whom": f"everyone with the role {role.title}"} if role else {}),
    )
    if parent is not None and parent.is_unresolved and _is_resolved_by(parent, by):
        Comment.objects.filter(pk=parent.pk).update(settled_at=timezone.now())
    if new_comment.is_unresolved or parent is not None:
        if change_request.state in REEVALUATED_STATES:
            apply_evaluation(change_request, by=by, why="its discussion changed")
        refresh_clearance(change_request)
        refresh_related_risks(change_request)
    return new_comment


def _check_recipient(
    change_request: ChangeRequest, kind: str, person: User | None, role: Role | None
) -> None:
    if kind != CommentKind.QUESTION:
        if person or role:
            raise InvalidInput.for_field("kind", "Only a question can have a recipient.")
        return
    if (person is None) == (role is None):
        raise InvalidInput.for_field(
            "person", "Select either one user or one role as the recipient."
        )
    if person and not has_permission(person, Permission.VIEW_PROJECT, change_request.project):
        name = person.username
        raise InvalidInput.for_field(
            "person", f"{name} has no access to this project. Select another user."
        )


def _get_parent(change_request: ChangeRequest, answers: int | None) -> Comment | None:
    if answers is None:
        return None
    parent = Comment.objects.filter(change_request=change_request, pk=answers).first()
    if parent is None:
        raise InvalidInput.for_field(
            "answers", f"Comment {answers} does not exist on {change_request.label}."
        )
    return parent


def _is_resolved_by(parent: Comment, by: User) -> bool:
    if by.pk == parent.written_by_id:
        return True
    if parent.kind == CommentKind.CHANGES_ASKED:
        return False
    if parent.person_id is not None:
        return by.pk == parent.person_id
    memberships = Membership.objects.active().filter(
        project=parent.change_request.project_id, role=parent.role_id
    )
    return memberships.filter(user=by).exists() or memberships.filter(team__members=by).exists()
