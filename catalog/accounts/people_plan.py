"""Decide what adding a list of people does for each of them."""

from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from catalog.models import Invitation, Membership, Project, Role, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    is_administrator,
    require_global_permission,
    require_permission,
)


class Outcome(StrEnum):
    """Each value follows the person's name in a message."""

    INVITE = "gets an invitation"
    INVITE_AGAIN = "gets another invitation, and keeps the roles of earlier ones"
    REPLACE = "gets an invitation that replaces another administrator's"
    ASSIGN = "gets the role"
    IS_INVITED = "is already invited, and that link still works"
    HAS_ROLE = "already has the role"
    HAS_ACCOUNT = "already has an account"
    IS_CALLER = "is skipped, because you cannot assign a role to yourself"

    @property
    def writes(self) -> bool:
        return self in {Outcome.INVITE, Outcome.INVITE_AGAIN, Outcome.REPLACE, Outcome.ASSIGN}


class PlannedPerson(NamedTuple):
    """An account or an address to invite, and its role."""

    person: User | str
    role: Role | None
    outcome: Outcome


def plan_people(
    project: Project | None, people: Sequence[tuple[User | str, Role | None]], *, by: User
) -> list[PlannedPerson]:
    """Return the outcome for each person. Invitations to other projects are not read.

    Raises:
        NotPermitted: without ``manage_members`` in the project, or ``manage_people`` for an invitation.
    """
    addresses = [person for person, _ in people if isinstance(person, str)]
    if addresses or project is None:
        require_global_permission(GlobalPermission.MANAGE_USERS, by)
    memberships = set()
    if project:
        require_permission(Permission.MANAGE_MEMBERS, by, project)
        memberships = set(
            Membership.objects.active().filter(project=project).values_list("user", "role")
        )
    inviters: dict[str, dict[int | None, int]] = {address: {} for address in addresses}
    for row in Invitation.objects.unexpired().filter(project=project, email__in=addresses):
        inviters[row.email][row.role_id] = row.invited_by_id
    plan = []
    for person, role in people:
        if isinstance(person, str):
            outcome = _plan_invitation(inviters[person], role, by)
        elif role is None:
            outcome = Outcome.HAS_ACCOUNT
        elif (person.pk, role.pk) in memberships:
            outcome = Outcome.HAS_ROLE
        else:
            outcome = (
                Outcome.IS_CALLER if person == by and not is_administrator(by) else Outcome.ASSIGN
            )
        plan.append(PlannedPerson(person, role, outcome))
    return plan


def _plan_invitation(inviters: dict[int | None, int], role: Role | None, by: User) -> Outcome:
    if inviter := inviters.get(role.pk if role else None):
        return Outcome.IS_INVITED if inviter == by.pk else Outcome.REPLACE
    return Outcome.INVITE_AGAIN if inviters else Outcome.INVITE
