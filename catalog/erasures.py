"""Lookups, state transitions and permission checks shared by the erasure actions."""

from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState, ErasureVerb, next_state
from catalog.errors import NotFound, WrongMoment
from catalog.models import User
from catalog.permissions import PortalPermission, allowed_portal, require_portal


def locked_erasure(erasure_id: int) -> Erasure:
    """Return the erasure, locked until the transaction ends.

    Raises:
        NotFound: the erasure does not exist.
    """
    rows = Erasure.objects.select_for_update(of=("self",)).select_related("account")
    erasure = rows.filter(pk=erasure_id).first()
    if erasure is None:
        raise NotFound(f"Erasure {erasure_id} does not exist.")
    return erasure


def moved(erasure: Erasure, transition: ErasureVerb) -> ErasureState:
    """Return the erasure's state after the transition.

    Raises:
        InvalidState: the transition is not allowed from the current state.
    """
    state = next_state(erasure.state, transition)
    if state is None:
        label = ErasureState(erasure.state).label.lower()
        raise WrongMoment(f"Cannot {transition.value} {erasure} because its status is '{label}'.")
    return state


def require_sight(user: User) -> None:
    """Raise ``NotPermitted`` unless the user has ``manage_privacy`` or ``view_whole_audit``."""
    if not allowed_portal(user, PortalPermission.VIEW_WHOLE_AUDIT):
        require_portal(PortalPermission.MANAGE_PRIVACY, user)
