"""Reject a submission that repeats an open or deployed request."""

from collections.abc import Sequence

from django.db.models import Exists, Q, QuerySet

from catalog.errors import AlreadyExists
from catalog.models import Environment
from common.db.compiled_query import compiled_query
from releases.contents.not_applied import may_apply_more
from releases.contents.values import changes_values
from releases.history.promotions import load_version_changes
from releases.history.rollback_plans import RollbackPlan
from releases.history.superseding import has_own_settings
from releases.models import (
    ChangeKind,
    ChangeRequest,
    Release,
)
from releases.models.environment_state import FAILED_OUTCOMES
from releases.state_history.reader import find_last_success
from releases.states import (
    ACTIVE_STATES,
    ChangeRequestState,
)


def check_no_duplicate(
    change_request: ChangeRequest, active: Sequence[ChangeRequest], takes_back: ChangeRequest | None
) -> None:
    release, environment = change_request.release, change_request.environment
    other = next((row for row in active if row.release_id == release.pk), None) or (
        getattr(takes_back, "taken_back_by", None) if takes_back else None
    )
    if other is not None and _has_other_settings(change_request, other):
        # Without `change_request`, so that clients do not adopt the other request.
        raise AlreadyExists(
            f"{other.label} already requests release {release.version} for {environment.name} with "
            "other values or another commit. Withdraw it first, or wait until it has ended."
        )
    if other is not None:
        raise AlreadyExists(
            f"{other.label} already requests release {release.version} for {environment.name}. "
            "Use that request, or withdraw it first.",
            extra={"change_request": other.number},
        )


def check_values_not_deployed(change_request: ChangeRequest) -> None:
    """Point a pipeline's rerun to the deployed request. Clients cannot read values to compare them."""
    release, environment = change_request.release, change_request.environment
    state = find_last_success(environment.pk)
    if state is None:
        return
    rerun = ChangeRequest.objects.filter(states=state, release=release)
    failures = environment.states.filter(pk__gt=state.pk, outcome__in=FAILED_OUTCOMES)
    last = rerun.filter(~Exists(failures)).first()
    if last is not None and not changes_values(change_request) and not may_apply_more(last):
        raise AlreadyExists(
            f"{last.label} already deployed release {release.version} to {environment.name} with "
            "these values. To deploy it again, submit the request without values.",
            extra={"change_request": last.number},
        )


def check_base_not_deployed(base: Release, environment: Environment) -> None:
    """Point a pipeline's rerun to the deployed request. Clients do not know the composed release."""
    deployed = ChangeRequest.objects.fully_deployed().filter(
        environment=environment, release__base=base, not_applied=[]
    )
    last = deployed.order_by("deployed_at").last()
    if last and not load_version_changes(base, environment):
        raise AlreadyExists(
            f"{last.label} already deployed release {base} to {environment.name}. To deploy it "
            f"again, submit release {last.release}.",
            extra={"change_request": last.number},
        )


def is_release_taken(plan: RollbackPlan) -> bool:
    """A release has one active request, which may be the change of values that the rollback undoes."""
    if plan.release_id is None or plan.undoes is None:
        return False
    others = load_active_requests(plan.release_id, plan.history.environment_id)
    return any(
        row.kind != ChangeKind.ROLLBACK
        and (row.state != ChangeRequestState.BLOCKED or has_own_settings(row))
        for row in others
        if row.release_id == plan.release_id
    )


def _has_other_settings(request: ChangeRequest, other: ChangeRequest) -> bool:
    if request.kind != ChangeKind.ROLLBACK:
        return bool(request.helm_values_id) and other.helm_values_id != request.helm_values_id
    if not (request.undoes_id and other.restores_id):
        return False
    return (request.helm_values_id, request.commit) != (other.helm_values_id, other.commit)


@compiled_query("environment", "release", "release__base", "requested_by")
def load_active_requests(release_id: int, environment_id: int) -> QuerySet[ChangeRequest]:
    """Load the release's active request, and those with a ticket or start time to pass on."""
    return ChangeRequest.objects.filter(
        Q(release=release_id) | ~Q(ticket="") | Q(not_before__isnull=False),
        environment=environment_id,
        state__in=ACTIVE_STATES,
    )
