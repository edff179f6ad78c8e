"""Queue the automatic promotion of a verified release. ``releases.actions.auto_promote`` opens it."""

from django.db.models import QuerySet

from catalog.models import Environment, UserKind
from catalog.workers.enqueue import enqueue_task
from common.db.compiled_query import compiled_query
from releases.changes.queue import enqueue_reevaluation
from releases.models import AutoPromotion, ChangeKind, ChangeRequest
from releases.states import OPEN_STATES

AUTO_PROMOTE_TASK = "releases.auto_promote"


def queue_auto_promotion(deployed: ChangeRequest) -> None:
    """Save the promotion in the transaction that verifies the release, so that a crash cannot lose it.

    A rollback is never promoted. It ends the promotions of the releases that it replaced.
    """
    if deployed.kind == ChangeKind.ROLLBACK:
        for number in ChangeRequest.objects.filter(
            auto_promotion__source__environment=deployed.environment_id, state__in=OPEN_STATES
        ).values_list("number", flat=True):
            enqueue_reevaluation(number)
        return
    following = get_following_environment(deployed.environment)
    if following is None or not following.auto_promote:
        return
    earlier = get_auto_promotion(deployed)
    promotion = AutoPromotion.objects.create(
        source=deployed,
        environment=following,
        initiator_id=earlier.initiator_id if earlier else deployed.requested_by_id,
    )
    enqueue_task(AUTO_PROMOTE_TASK, promotion.pk)


def get_auto_promotion(change_request: ChangeRequest) -> AutoPromotion | None:
    """Return the automatic promotion that opened the request; no query if an account submitted it."""
    if change_request.requested_by.kind != UserKind.SYSTEM:
        return None
    promotion: AutoPromotion | None = getattr(change_request, "auto_promotion", None)
    return promotion


def is_unattended(change_request: ChangeRequest) -> bool:
    """Return whether no person or pipeline submitted it, or the request that it promotes."""
    if not change_request.requested_by_id:  # a replay has no requester
        return False
    promotion = get_auto_promotion(change_request)
    requester = promotion.initiator if promotion else change_request.requested_by
    return requester.kind == UserKind.SYSTEM


def get_following_environment(environment: Environment) -> Environment | None:
    """Return the next environment in the promotion order that is not retired."""
    return next(iter(_load_later_environments(environment.project_id, environment.position)), None)


@compiled_query()
def _load_later_environments(project_id: int, position: int) -> QuerySet[Environment]:
    later = Environment.objects.in_use().filter(project=project_id, position__gt=position)
    return later.order_by("position")
