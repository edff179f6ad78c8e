"""Find the approved request that is about to replace the chart or an image of an automatic one."""

from typing import TYPE_CHECKING

from django.db.models import Exists, OuterRef, Q

from catalog.models import UserKind
from releases.models import ChangeKind, ChangeRequest, ReleaseItem
from releases.states import APPROVED_STATES, STARTED_STATES

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_request_ahead(context: "ChangeContext") -> int | None:
    """One that waits for its own start time or for a train may be days away, so it does not count."""
    request, base_id = context.change_request, context.release.base_id
    if not (base_id and request.requested_by_id and request.requested_by.kind == UserKind.SYSTEM):
        return None
    if context.decisions or request.state in APPROVED_STATES or not request.is_before_deployment:
        return None
    added = [row.artifact_version for row in context.items if row.source_id != base_id]
    replacements = ReleaseItem.objects.filter(
        release=OuterRef("release"),
        artifact_version__artifact__in=[row.artifact_id for row in added],
    ).exclude(artifact_version__in=added)
    goes_first = Q(pk__lt=request.pk) | ~Q(kind=ChangeKind.PROMOTION)
    is_due = Q(not_before=None) | Q(not_before__lte=context.at)
    is_next = Q(goes_first, is_due, state__in=APPROVED_STATES, train_member=None)
    ahead = ChangeRequest.objects.filter(
        is_next | Q(state__in=STARTED_STATES), Exists(replacements), environment=context.environment
    )
    return ahead.order_by("number").values_list("number", flat=True).first()
