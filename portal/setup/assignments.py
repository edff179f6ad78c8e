"""Make someone a model's owner or link their registry username, now or when they accept an invitation."""

from functools import partial
from typing import Final

from catalog.actions.add_identity import add_identity
from catalog.actions.grant_membership import grant_membership
from catalog.actions.invitations import reserve_assignment
from catalog.errors import DomainError
from catalog.models import IdentityKind, Invitation, Project, Role, User
from catalog.permissions import Permission, has_permission
from catalog.protection.errors import ApprovalRequired
from common.db.nesting import call_nested
from models_registry.inventory.actions.save_record import save_inventory_record

OWNER: Final = "owner"
TRAINER: Final = "trainer"


def assign(project: Project, kind: str, name: str, person: User | Invitation, *, by: User) -> None:
    """``name`` is the model's artifact name for an owner, and the registry username for a trainer."""
    reserve_assignment(
        project, [kind, name], person if isinstance(person, Invitation) else None, by=by
    )
    if isinstance(person, User):
        _apply(project, kind, name, person, by)


def apply_assignments(invitation: Invitation, person: User) -> list[str]:
    """Act with the inviter's current permissions. A failure does not prevent the new account."""
    if invitation.project is None:
        return []
    messages = []
    for kind, name in invitation.assignments:
        subject = "model ownership" if kind == OWNER else "registry username"
        try:
            call_nested(
                partial(_apply, invitation.project, kind, name, person, invitation.invited_by)
            )
        except ApprovalRequired as required:
            change = required.config_change
            change.author_ids = sorted({*change.author_ids, *invitation.author_ids})
            change.save(update_fields=["author_ids"])
            messages.append(f"Your {subject} is waiting for review, as {change}.")
        except DomainError:
            messages.append(f"Your {subject} could not be saved. Ask a project administrator.")
    return messages


def _apply(project: Project, kind: str, name: str, person: User, by: User) -> None:
    if kind == TRAINER:
        add_identity(person, kind=IdentityKind.MLFLOW, value=name, by=by)
        return
    # An owner must be a member, and the invitation's own role may be waiting for review.
    if not has_permission(person, Permission.VIEW_PROJECT, project):
        grant_membership(project, role=Role.objects.get(slug="viewer"), user=person, by=by)
    save_inventory_record(project, name, {"owner": person}, by=by)
