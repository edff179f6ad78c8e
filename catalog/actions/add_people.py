"""Add several people to a project, whether or not they have an account."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial

from django.db import transaction

from catalog.accounts.people_plan import plan_people
from catalog.actions.grant_membership import grant_membership
from catalog.actions.invitations import InvitationLink, create_invitation
from catalog.models import Project, Role, User
from catalog.protection.errors import ApprovalRequired
from common.db.nesting import call_nested
from common.governance import Safeguard, governed


@dataclass
class AddedPeople:
    """A link for each new address, and a message about everyone else."""

    links: list[InvitationLink] = field(default_factory=list)
    messages: list[str] = field(default_factory=list)


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def add_people(
    project: Project | None, people: Sequence[tuple[User | str, Role | None]], *, by: User
) -> AddedPeople:
    """Invite each address, and assign or propose the role of each user. An error undoes all of it."""
    added, invited = AddedPeople(), set[str]()
    for person, role, outcome in plan_people(project, people, by=by):
        if not outcome.writes:
            name = person if isinstance(person, str) else person.display_name
            added.messages.append(f"{name} {outcome}.")
        elif isinstance(person, str):
            invite = partial(create_invitation, email=person, project=project, role=role, by=by)
            # The link in one email accepts all of a person's roles.
            added.links.append(call_nested(partial(invite, send_email=person not in invited)))
            invited.add(person)
        elif project and role:
            added.messages.append(_assign_role(project, role, person, by))
    return added


def _assign_role(project: Project, role: Role, person: User, by: User) -> str:
    try:
        call_nested(partial(grant_membership, project, role=role, user=person, by=by))
    except ApprovalRequired as required:
        return f"{role.title} for {person.display_name}: {required.message}"
    return f"Added the role {role.title} for {person.display_name}."
