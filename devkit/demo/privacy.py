"""Demo privacy data: a completed erasure, a pending erasure and a legal hold."""

from collections.abc import Mapping
from typing import Final

from audit.privacy.models import Erasure, ErasureBasis, HoldKind
from catalog.actions.add_identity import add_identity
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.create_user import create_user
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.erase_user import erase_user
from catalog.actions.grant_membership import grant_membership
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.models import IdentityKind, Project, Role, User
from devkit.demo.users import EMAIL_DOMAIN
from releases.models import ChangeRequest

FORMER_USERS: Final = (
    ("jonas", "Jonas Weber", "Engineer", "jweber"),
    ("petra", "Petra Novak", "Contractor", "pnovak"),
)


def create_former_users(project: Project, users: dict[str, User]) -> None:
    """Create the users who later leave. They have no password and cannot sign in."""
    admin = users["admin"]
    developer = Role.objects.get(slug="developer")
    for username, full_name, job_title, login in FORMER_USERS:
        user = create_user(
            username=username,
            full_name=full_name,
            email=f"{username}@{EMAIL_DOMAIN}",
            job_title=job_title,
            by=admin,
        )
        add_identity(user, kind=IdentityKind.SCM_LOGIN, value=login, by=admin)
        grant_membership(project, role=developer, user=user, by=admin)
        users[username] = user


def deactivate_former_users(users: Mapping[str, User]) -> None:
    """Deactivate the users who leave. Their data is not deleted."""
    for username, *_ in FORMER_USERS:
        deactivate_user(users[username], by=users["admin"])


def place_demo_legal_hold(request: ChangeRequest, users: Mapping[str, User]) -> None:
    """Place a legal hold on a change request."""
    place_legal_hold(
        kind=HoldKind.CHANGE_REQUEST,
        about=str(request.number),
        reason="Case 2026-14: inquiry into why instant transfers did not launch before quarter-end.",
        by=users["rashid"],
    )


def request_user_erasure(user: User, basis: ErasureBasis, users: Mapping[str, User]) -> Erasure:
    """Request an erasure, which a second user must confirm."""
    return request_erasure(user, basis=basis, by=users["rashid"])


def confirm_and_erase(erasure: Erasure, users: Mapping[str, User]) -> None:
    """Confirm and execute the erasure. A worker adds the receipt after the log is signed."""
    confirm_erasure(erasure.pk, by=users["admin"])
    erase_user(erasure.pk)
