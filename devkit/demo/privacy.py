"""Demo privacy data: a completed erasure, a pending erasure and a legal hold."""

from collections.abc import Mapping
from typing import Final

from audit.privacy.models import Erasure, ErasureBasis, HoldKind
from catalog.actions.add_identity import add_identity
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.create_person import create_person
from catalog.actions.deactivate_person import deactivate_person
from catalog.actions.erase_person import erase_person
from catalog.actions.give_membership import give_membership
from catalog.actions.place_hold import place_hold
from catalog.actions.request_erasure import request_erasure
from catalog.models import IdentityKind, Project, Role, User
from devkit.demo.cast import DOMAIN
from releases.models import ChangeRequest

LEAVERS: Final = (
    ("jonas", "Jonas Weber", "Engineer", "jweber"),
    ("petra", "Petra Novak", "Contractor", "pnovak"),
)


def hire_leavers(project: Project, users: dict[str, User]) -> None:
    """Create the users who later leave. They have no password and cannot sign in."""
    admin = users["admin"]
    developer = Role.objects.get(slug="developer")
    for username, full_name, job_title, login in LEAVERS:
        user = create_person(
            username=username,
            full_name=full_name,
            email=f"{username}@{DOMAIN}",
            job_title=job_title,
            by=admin,
        )
        add_identity(user, kind=IdentityKind.SCM_LOGIN, value=login, by=admin)
        give_membership(project, role=developer, user=user, by=admin)
        users[username] = user


def let_them_leave(users: Mapping[str, User]) -> None:
    """Deactivate the users who leave. Their data is not deleted."""
    for username, *_ in LEAVERS:
        deactivate_person(users[username], by=users["admin"])


def hold(request: ChangeRequest, users: Mapping[str, User]) -> None:
    """Place a legal hold on a change request."""
    place_hold(
        kind=HoldKind.CHANGE_REQUEST,
        about=str(request.number),
        reason="Case 2026-14: inquiry into why instant transfers did not launch before quarter-end.",
        by=users["rashid"],
    )


def ask_to_erase(user: User, basis: ErasureBasis, users: Mapping[str, User]) -> Erasure:
    """Request an erasure, which a second user must confirm."""
    return request_erasure(user, basis=basis, by=users["rashid"])


def confirm_and_erase(erasure: Erasure, users: Mapping[str, User]) -> None:
    """Confirm and execute the erasure. A worker adds the receipt after the log is signed."""
    confirm_erasure(erasure.pk, by=users["admin"])
    erase_person(erasure.pk)
