"""Say something on a change request, ask somebody, or say what has to change before one signs."""

from django.db import transaction
from django.utils import timezone

from audit.personal import name_of
from audit.record import record
from catalog.errors import InvalidInput, WrongMoment
from catalog.models import Membership, Role, User
from catalog.permissions import Permission, allowed, require
from catalog.validation import check_text
from releases.audit_events import ReleaseEvent
from releases.locking import lock_change_request
from releases.models import ChangeRequest, Comment, CommentKind

_EVENTS = {
    CommentKind.COMMENT: ReleaseEvent.COMMENTED,
    CommentKind.QUESTION: ReleaseEvent.ASKED,
    CommentKind.CHANGES_ASKED: ReleaseEvent.CHANGES_ASKED,
}


@transaction.atomic(durable=True)
def comment(
    number: int,
    *,
    text: str,
    kind: str = CommentKind.COMMENT,
    person: User | None = None,
    role: Role | None = None,
    answers: int | None = None,
    by: User,
) -> Comment:
    """Say it. It stands on the timeline and in the log, and binds nobody.

    Args:
        person, role: whom a question is for.
        answers: id of an earlier comment. A question is settled by an answer of whom it is for, or of who
            asked it; changes that were asked for, by who asked for them.

    Raises:
        NotPermitted: the project may not be seen, or changes are asked for by who may not sign there.
        InvalidInput: no text, nobody or too many to ask, somebody who cannot see it, no such comment.
        WrongMoment: changes are asked for after it has begun or ended.
    """
    change_request = lock_change_request(number)
    require(Permission.VIEW_PROJECT, by, change_request.project)
    said = check_text("text", text, longest=4000).strip()
    if not said:
        raise InvalidInput.of("text", "Say something.")
    if kind not in CommentKind.values:
        raise InvalidInput.of("kind", f"Use one of {', '.join(CommentKind.values)}.")
    _check_asked(change_request, kind, person, role)
    if kind == CommentKind.CHANGES_ASKED:
        require(Permission.APPROVE_CHANGE, by, change_request.environment)
        if change_request.is_final:
            raise WrongMoment(f"{change_request.label} has ended: nothing in it changes any more.")
    before = _answered(change_request, answers)
    made = Comment.objects.create(
        change_request=change_request,
        kind=kind,
        text=said,
        written_by=by,
        person=person,
        role=role,
        answers=before,
    )
    whom = {"whom": name_of(person)} if person else {}
    record(
        _EVENTS[CommentKind(kind)],
        subject=change_request,
        by=by,
        private={"text": said, **whom},
        comment=made.pk,
        **({"whom": f"everybody with the role {role.title}"} if role else {}),
    )
    if before is not None and before.waits and _settles(before, by):
        Comment.objects.filter(pk=before.pk).update(settled_at=timezone.now())
    return made


def _check_asked(
    change_request: ChangeRequest, kind: str, person: User | None, role: Role | None
) -> None:
    if kind != CommentKind.QUESTION:
        if person or role:
            raise InvalidInput.of("kind", "Only a question is for somebody.")
        return
    if (person is None) == (role is None):
        raise InvalidInput.of("person", "Ask one person, or everybody with a role.")
    if person and not allowed(person, Permission.VIEW_PROJECT, change_request.project):
        name = person.username
        raise InvalidInput.of("person", f"{name} cannot see this project, and would never read it.")


def _answered(change_request: ChangeRequest, answers: int | None) -> Comment | None:
    if answers is None:
        return None
    found = Comment.objects.filter(change_request=change_request, pk=answers).first()
    if found is None:
        raise InvalidInput.of(
            "answers", f"There is no comment {answers} on {change_request.label}."
        )
    return found


def _settles(before: Comment, by: User) -> bool:
    if by.pk == before.written_by_id:
        return True
    if before.kind == CommentKind.CHANGES_ASKED:
        return False
    if before.person_id is not None:
        return by.pk == before.person_id
    memberships = Membership.objects.live().filter(
        project=before.change_request.project_id, role=before.role_id
    )
    return memberships.filter(user=by).exists() or memberships.filter(team__members=by).exists()
