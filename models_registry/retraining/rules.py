"""Permission checks, locking and state transitions shared by the retraining actions."""

from django.db.models import QuerySet
from django.utils import timezone

from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import (
    Permission,
    check_not_archived_or_retired,
    has_permission,
    require_permission,
)
from common.leases import LeaseLost
from models_registry.errors import InvalidRetrainingState
from models_registry.models import RetrainingRequest
from models_registry.states import RetrainingState, RetrainingTransition, get_next_retraining_state

MAX_TEXT_LENGTH = 2000


def require_retraining_permission(user: User, project: Project) -> None:
    """Require ``register_artifact`` or ``manage_project`` in a project that is not archived."""
    check_not_archived_or_retired(project)
    if not has_permission(user, Permission.MANAGE_PROJECT, project):
        require_permission(Permission.REGISTER_ARTIFACT, user, project)


def clean_required_text(field: str, text: str, *, empty_message: str) -> str:
    """Return the stripped text of a required field.

    Raises:
        InvalidInput: The text is empty or too long.
    """
    stripped = check_text(field, text, max_length=MAX_TEXT_LENGTH).strip()
    if not stripped:
        raise InvalidInput.for_field(field, empty_message)
    return stripped


def lock_retraining_request(pk: int) -> RetrainingRequest:
    """Reload the request and lock it until the transaction ends."""
    return lock_retraining_requests().get(pk=pk)


def lock_retraining_requests() -> QuerySet[RetrainingRequest]:
    """Return a queryset that locks the requests it selects."""
    rows = RetrainingRequest.objects.select_for_update(of=("self",), no_key=True)
    return rows.select_related("model__registry__project", "trigger")


def lock_leased_retraining(pk: int, holder: str) -> RetrainingRequest:
    """Lock and return an open request for the lease holder.

    Raises:
        LeaseLost: Another worker has the lease, or the request has ended.
    """
    row = lock_retraining_request(pk)
    if row.lease_holder != holder or not row.is_open:
        raise LeaseLost(f"{holder} no longer holds the lease on {row.label}.")
    return row


def apply_retraining_transition(row: RetrainingRequest, transition: RetrainingTransition) -> None:
    """Apply a state transition without saving.

    Raises:
        InvalidRetrainingState: The transition is not allowed in the current state.
    """
    state = get_next_retraining_state(row.state, transition)
    if state is None:
        raise InvalidRetrainingState(
            f"Cannot {transition.label} {row.label} because its status is {row.get_state_display().lower()}."
        )
    row.state = state
    if not row.is_open:
        row.ended_at, row.lease_holder = timezone.now(), ""
    elif state == RetrainingState.UNCLEAR:
        row.lease_holder, row.try_at = "", row.expires_at
