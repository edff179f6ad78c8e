"""Permission checks, locking and state transitions shared by the retraining actions."""

from django.db.models import QuerySet
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, allowed, check_in_use, require
from catalog.validation import check_text
from common.leases import LeaseLost
from models_registry.errors import NotNow
from models_registry.models import RetrainingRequest
from models_registry.states import RetrainingState, RetrainingVerb, after

LONGEST_TEXT = 2000


def require_asking(user: User, project: Project) -> None:
    """Require ``register_artifact`` or ``manage_project`` in a project that is not archived."""
    check_in_use(project)
    if not allowed(user, Permission.MANAGE_PROJECT, project):
        require(Permission.REGISTER_ARTIFACT, user, project)


def said(field: str, text: str, *, what: str) -> str:
    """Return the stripped text of a required field.

    Raises:
        InvalidInput: The text is empty or too long.
    """
    stripped = check_text(field, text, longest=LONGEST_TEXT).strip()
    if not stripped:
        raise InvalidInput.of(field, what)
    return stripped


def locked_request(pk: int) -> RetrainingRequest:
    """Reload the request and lock it until the transaction ends."""
    return locked_requests().get(pk=pk)


def locked_requests() -> QuerySet[RetrainingRequest]:
    """Return a queryset that locks the requests it selects."""
    rows = RetrainingRequest.objects.select_for_update(of=("self",), no_key=True)
    return rows.select_related("model__registry__project", "trigger")


def leased_request(pk: int, holder: str) -> RetrainingRequest:
    """Lock and return an open request for the lease holder.

    Raises:
        LeaseLost: Another worker has the lease, or the request has ended.
    """
    row = locked_request(pk)
    if row.lease_holder != holder or not row.is_open:
        raise LeaseLost(f"{holder} no longer holds the lease on {row.label}.")
    return row


def move(row: RetrainingRequest, transition: RetrainingVerb) -> None:
    """Apply a state transition without saving.

    Raises:
        InvalidRetrainingState: The transition is not allowed in the current state.
    """
    state = after(row.state, transition)
    if state is None:
        raise NotNow(
            f"Cannot {transition.label} {row.label} because its status is {row.get_state_display().lower()}."
        )
    row.state = state
    if not row.is_open:
        row.ended_at, row.lease_holder = timezone.now(), ""
    elif state == RetrainingState.UNCLEAR:
        row.lease_holder, row.try_at = "", row.expires_at
