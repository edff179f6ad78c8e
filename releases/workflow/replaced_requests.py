"""Supersede the open requests that a new submission replaces."""

from collections.abc import Iterator

from django.db.models import Q, QuerySet

from catalog.errors import NotPermitted
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.changes.withdrawal import require_may_withdraw
from releases.contents.rebuilds import find_earlier_releases, get_release_origin
from releases.history.superseding import has_own_settings
from releases.models import (
    ChangeKind,
    ChangeRequest,
)
from releases.states import (
    REEVALUATED_STATES,
    ChangeRequestState,
    ChangeRequestTransition,
)
from releases.workflow.transitions import apply_transition


def supersede_blocked_promotion(rollback: ChangeRequest, *, by: User) -> None:
    """Rerunning an old pipeline opens a promotion, which must not stand in the way of a rollback."""
    if rollback.kind != ChangeKind.ROLLBACK:
        return
    blocked = ChangeRequest.objects.filter(
        release=rollback.release_id,
        environment=rollback.environment_id,
        kind=ChangeKind.PROMOTION,
        state=ChangeRequestState.BLOCKED,
    )
    for request in lock_requests(blocked):
        rollback.ticket = rollback.ticket or request.ticket
        supersede(request, "a rollback to its release", by=by)


def supersede_open_promotion(emergency: ChangeRequest, *, by: User) -> list[int]:
    """Let an unsaved emergency change take the place of its release's promotion. Return that number.

    Objections follow the content, so they stay. Approvals and the start time do not carry over.

    Raises:
        NotPermitted: it is another person's request or part of a train, and ``by`` may not withdraw it.
    """
    if emergency.kind != ChangeKind.EMERGENCY:
        return []
    promotions = ChangeRequest.objects.open().filter(
        release=emergency.release_id,
        environment=emergency.environment_id,
        kind=ChangeKind.PROMOTION,
        imported__isnull=True,
    )
    promotion = next(lock_requests(promotions), None)
    if promotion is None:
        return []
    if promotion.requested_by.is_person or hasattr(promotion, "train_member"):
        _require_may_replace(promotion, by)
    emergency.ticket = emergency.ticket or promotion.ticket
    _inherit_settings(emergency, promotion)
    supersede(promotion, "an emergency change for its release", by=by)
    return [promotion.pk]


def _require_may_replace(promotion: ChangeRequest, user: User) -> None:
    try:
        require_may_withdraw(promotion, user)
    except NotPermitted as error:
        raise NotPermitted(
            f"{promotion.label} already requests this release, and you do not have permission to withdraw "
            "it. Ask its requester or a release manager to withdraw it, or to submit the emergency change.",
            extra=error.extra,
        ) from None


def _inherit_settings(emergency: ChangeRequest, promotion: ChangeRequest) -> None:
    """The Helm values and the commit are part of the fix. Their requester stays responsible."""
    takes_values = promotion.helm_values_id and not emergency.helm_values_id
    takes_commit = promotion.commit and not emergency.commit
    if takes_values:
        emergency.helm_values, emergency.values_source = (
            promotion.helm_values,
            promotion.values_source,
        )
    if takes_commit:
        emergency.commit = promotion.commit
    if takes_values or takes_commit:
        emergency.caused_by = sorted({promotion.requested_by_id, *promotion.caused_by})
        emergency.confirmation_ids = sorted(
            {*emergency.confirmation_ids, *promotion.confirmation_ids}
        )


def supersede_earlier_builds(change_request: ChangeRequest, *, by: User) -> None:
    _replace(find_rebuilt_requests(change_request), change_request, by=by)


def supersede_outdated_additions(change_request: ChangeRequest, *, by: User) -> None:
    _replace(find_outdated_additions(change_request), change_request, by=by)


def find_rebuilt_requests(change_request: ChangeRequest) -> QuerySet[ChangeRequest]:
    """Return the requests that CI's rebuild replaces. Rollbacks, trains and other values stay."""
    release = change_request.release.base or change_request.release
    if change_request.kind == ChangeKind.ROLLBACK or change_request.imported is not None:
        return ChangeRequest.objects.none()
    earlier = find_earlier_releases(release)
    if not earlier or not get_release_origin(release).is_from_ci:
        return ChangeRequest.objects.none()
    return ChangeRequest.objects.filter(
        Q(release__in=earlier) | Q(release__base__in=earlier),
        Q(helm_values=None) | Q(helm_values=change_request.helm_values_id),
        environment=change_request.environment_id,
        state__in=REEVALUATED_STATES,
        kind__in=[ChangeKind.PROMOTION, change_request.kind],
        imported__isnull=True,
        train_member=None,
    )


def find_outdated_additions(change_request: ChangeRequest) -> QuerySet[ChangeRequest]:
    """Return the blocked requests for the same release that have another chart or other images."""
    base_id = change_request.release.base_id
    if base_id is None or change_request.kind == ChangeKind.ROLLBACK:
        return ChangeRequest.objects.none()
    return ChangeRequest.objects.filter(
        Q(release__base=base_id) | Q(release=base_id),
        environment=change_request.environment_id,
        state=ChangeRequestState.BLOCKED,
        kind=change_request.kind,
    ).exclude(pk=change_request.pk)


def may_replace(successor: ChangeRequest, request: ChangeRequest) -> bool:
    """A person's own values or commit give way only when a person submits them again."""
    is_same = (successor.helm_values_id, successor.commit) == (
        request.helm_values_id,
        request.commit,
    )
    return not has_own_settings(request) or (is_same and has_own_settings(successor))


def _replace(requests: QuerySet[ChangeRequest], successor: ChangeRequest, *, by: User) -> None:
    for request in lock_requests(requests):
        if may_replace(successor, request):
            supersede(request, successor.label, by=by)


def lock_requests(requests: QuerySet[ChangeRequest]) -> Iterator[ChangeRequest]:
    locked = requests.select_for_update(of=("self",), no_key=True).order_by("pk")
    return map(lock_change_request, locked.values_list("pk", flat=True))


def supersede(request: ChangeRequest, by_request: str, *, by: User) -> None:
    apply_transition(
        request,
        ChangeRequestTransition.SUPERSEDE,
        ReleaseEvent.SUPERSEDED,
        by=by,
        by_request=by_request,
    )
