"""Lookups, state transitions and permission checks shared by the erasure actions."""

from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState, ErasureTransition, next_state
from catalog.errors import InvalidState, NotFound
from catalog.models import User
from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission


def lock_erasure(erasure_id: int) -> Erasure:
    """Return the erasure, locked until the transaction ends.

    Raises:
        NotFound: the erasure does not exist.
    """
    rows = Erasure.objects.select_for_update(of=("self",)).select_related("account")
    erasure = rows.filter(pk=erasure_id).first()
    if erasure is None:
        raise NotFound(f"Erasure {erasure_id} does not exist.")
    return erasure


def check_erasure_transition(erasure: Erasure, transition: ErasureTransition) -> ErasureState:
    """Return the erasure's state after the transition.

    Raises:
        InvalidState: the transition is not allowed from the current state.
    """
    state = next_state(erasure.state, transition)
    if state is None:
        label = ErasureState(erasure.state).label.lower()
        raise InvalidState(f"Cannot {transition.value} {erasure} because its status is '{label}'.")
    return state


def require_privacy_access(user: User) -> None:
    """Raise ``NotPermitted`` unless the user has ``manage_privacy`` or ``view_whole_audit``."""
    if not has_global_permission(user, GlobalPermission.VIEW_GLOBAL_AUDIT):
        require_global_permission(GlobalPermission.MANAGE_PRIVACY, user)
