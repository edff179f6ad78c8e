"""Create and revoke invitations."""

from datetime import timedelta
from typing import Final, NamedTuple

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.accounts.invitations import generate_link
from catalog.accounts.lookup import find_user_by_email
from catalog.audit_events import CatalogEvent
from catalog.db.validation import check_fields
from catalog.errors import AlreadyExists, InvalidInput, NotFound, NotPermitted
from catalog.models import Invitation, Project, Role, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    require_global_permission,
    require_permission,
)
from catalog.protection.reviewers import find_authors
from catalog.workers.enqueue import enqueue_task

SEND_INVITATION_TASK: Final = "portal.send_invitation"
LIFETIME: Final = timedelta(days=7)


class InvitationLink(NamedTuple):
    """A new invitation and its URL, which cannot be retrieved later."""

    invitation: Invitation
    url: str


@transaction.atomic(durable=True)
def create_invitation(
    *,
    email: str,
    project: Project | None = None,
    role: Role | None = None,
    send_email: bool = True,
    by: User,
) -> InvitationLink:
    """Invite a person. This replaces only an earlier invitation to the same project and role.

    Raises:
        NotPermitted: without ``manage_people``, or without ``manage_members`` in the project.
        InvalidInput: the address is invalid, or only one of ``project`` and ``role`` is given.
        AlreadyExists: the address has an account.
    """
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if project:
        require_permission(Permission.MANAGE_MEMBERS, by, project)
    if (project is None) != (role is None):
        raise InvalidInput.for_field(
            "role" if project else "project", "Choose both a project and a role, or neither."
        )
    url, digest = generate_link()
    invitation = Invitation(
        email=email.strip().lower(),
        project=project,
        role=role,
        copied_digest=digest,
        invited_by=by,
        author_ids=sorted(find_authors(by)),
        expires_at=timezone.now() + LIFETIME,
    )
    check_fields(invitation, "email")
    if find_user_by_email(invitation.email):
        message = f"{invitation.email} already has an account. Assign a role to it instead."
        raise AlreadyExists(message, fields={"email": [message]})
    for earlier in Invitation.objects.select_for_update().filter(
        email=invitation.email, project=project, role=role
    ):
        if earlier.invited_by_id == by.pk:
            invitation.assignments = earlier.assignments
        _revoke(earlier, by)
    invitation.save(force_insert=True)
    record(
        CatalogEvent.INVITATION_CREATED, subject=invitation, by=by, role=role.slug if role else None
    )
    if send_email:
        enqueue_task(SEND_INVITATION_TASK, invitation.pk)
    return InvitationLink(invitation, url)


@transaction.atomic(durable=True)
def revoke_invitation(invitation: Invitation, *, by: User) -> None:
    """Invalidate the invitation's links and delete its address.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        NotFound: it was accepted or revoked in the meantime.
    """
    current = Invitation.objects.select_for_update().filter(pk=invitation.pk).first()
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if current is None:
        raise NotFound("This invitation was already accepted or revoked.")
    _revoke(current, by)


@transaction.atomic(durable=True)
def reserve_assignment(
    project: Project, assignment: list[str], invitation: Invitation | None, *, by: User
) -> None:
    """Give the assignment to this invitation and no other. Permissions are checked again on acceptance.

    Raises:
        NotPermitted: without ``manage_project``, or for someone else's invitation.
        NotFound: it was accepted or revoked in the meantime.
    """
    rows = list(project.invitations.select_for_update().order_by("pk"))
    require_permission(Permission.MANAGE_PROJECT, by, project)
    if invitation and invitation not in rows:
        raise NotFound("This invitation was already accepted or revoked.")
    if invitation and invitation.invited_by_id != by.pk:
        raise NotPermitted("You can change only the invitations that you sent.")
    for row in rows:
        if (assignment in row.assignments) != (row == invitation):
            (row.assignments.append if row == invitation else row.assignments.remove)(assignment)
            row.save(update_fields=["assignments"])
            record(CatalogEvent.INVITATION_CHANGED, subject=row, by=by, kind=assignment[0])


def _revoke(invitation: Invitation, by: User) -> None:
    record(CatalogEvent.INVITATION_REVOKED, subject=invitation, by=by)
    invitation.delete()
