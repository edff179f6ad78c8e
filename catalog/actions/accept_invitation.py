"""Create an account from an invitation."""

from functools import partial
from typing import NamedTuple

from django.db import transaction

from audit.recording.origin import RequestOrigin, get_request_origin, use_request_origin
from audit.recording.record import record
from catalog.access.affected_projects import reevaluate_authorship
from catalog.access.delegates import is_named_in_policy
from catalog.accounts.invitations import INVITATION_ASSIGNMENTS, get_usable_invitation
from catalog.accounts.lookup import find_user_by_email
from catalog.actions.create_user import insert_user
from catalog.actions.grant_membership import grant_membership
from catalog.audit_events import CatalogEvent
from catalog.errors import DomainError, InvalidInput
from catalog.models import Invitation, Project, Role, User
from catalog.protection.errors import ApprovalRequired
from common.db.nesting import call_nested
from common.governance import Exemption, governed


class Acceptance(NamedTuple):
    """The new account, and a message for its user about each role."""

    user: User
    messages: list[str]


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def accept_invitation(
    digest: str,
    *,
    username: str,
    full_name: str = "",
    password: str | None,
    is_verified: bool = False,
) -> Acceptance:
    """Create the account, and assign its role with the inviter's current permissions.

    Other invitations of the address are accepted too. A copied link accepts only those of its own inviter.

    Args:
        digest: the hash of the link's token.
        is_verified: whether an identity provider has verified the address.

    Raises:
        NotFound: the link is not valid.
        InvalidInput: a field is invalid, or the password is too weak.
        AlreadyExists: the address has an account.
    """
    email = get_usable_invitation(digest).email
    locked = list(
        Invitation.objects.unexpired()
        .select_for_update()
        .filter(email=email)
        .order_by("project_id", "pk")
    )
    used = get_usable_invitation(digest)  # again, now that it is locked
    is_verified = is_verified or digest == used.emailed_digest
    _check_username(username, email)
    person = User(
        username=username, full_name=full_name, email=email, joined_by_copied_link=not is_verified
    )
    accepted = [row for row in locked if is_verified or row.invited_by_id == used.invited_by_id]
    origin = get_request_origin()
    # The new user's IP address must not be attributed to the inviter.
    with use_request_origin(RequestOrigin(origin.channel, origin.request_id)):
        insert_user(person, password, used.invited_by)
        messages = [
            _assign_role(row, row.project, row.role, person)
            for row in accepted
            if row.project and row.role
        ]
        for row in (row for row in accepted if row.assignments):
            messages += INVITATION_ASSIGNMENTS.load()(row, person)
    for invitation in accepted:
        record(
            CatalogEvent.INVITATION_ACCEPTED,
            subject=invitation,
            by=person,
            email_verified=is_verified,
        )
        invitation.delete()
    if Invitation.objects.filter(email=email).exclude(role=None).exists():
        messages.append(
            "Another invitation has expired or came from someone else, so you did not get its role. "
            "Ask its sender to assign it."
        )
    reevaluate_authorship(person)
    return Acceptance(person, messages)


def _check_username(username: str, email: str) -> None:
    """The user chooses the name, so it must not pass for someone else at sign-in or in a policy."""
    if "@" in username and username.lower() != email:
        raise InvalidInput.for_field("username", "A username cannot be another email address.")
    is_own = username in (email, email.partition("@")[0])
    if find_user_by_email(username) or (not is_own and is_named_in_policy(User(username=username))):
        raise InvalidInput.for_field("username", "This username is taken. Choose another one.")


def _assign_role(invitation: Invitation, project: Project, role: Role, person: User) -> str:
    try:
        call_nested(
            partial(grant_membership, project, role=role, user=person, by=invitation.invited_by)
        )
    except ApprovalRequired as required:
        change = required.config_change
        change.author_ids = sorted({*change.author_ids, *invitation.author_ids})
        change.save(update_fields=["author_ids"])
        return (
            f"Your role {role.title} in {project.name} is waiting for review, as {change}. The "
            "project appears when a reviewer has approved it."
        )
    except DomainError:
        return (
            f"{invitation.invited_by.display_name} can no longer assign the role in your invitation. "
            "Ask a project administrator for a role."
        )
    return f"You have the role {role.title} in {project.name}."
