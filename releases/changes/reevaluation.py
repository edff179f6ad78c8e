"""Mark open change requests for re-evaluation. The mark persists even if the queued task is lost."""

from typing import Any, Final

from django.db.models import Q, QuerySet
from django.utils import timezone

from common.db.compiled_query import compiled_values
from common.db.prepared_statements import run_prepared_statement
from releases.changes.queue import enqueue_reevaluation
from releases.models import ChangeRequest, ReleaseItem
from releases.models.change_request import AWAITS_DEPLOYER
from releases.states import REEVALUATED_STATES, ChangeRequestState

_MARK_SQL: Final = """
UPDATE releases_changerequest SET check_again_at = %s WHERE number = ANY(%s::bigint[]) RETURNING number
"""


def mark_for_evaluation(condition: Q) -> None:
    """Mark the requests and enqueue their evaluation, in the caller's transaction. Locks rows by number."""
    _mark(list(_lock_open(condition)), list(_find_started(condition)))


def mark_environment_for_evaluation(environment_id: int) -> None:
    """Like ``mark_for_evaluation``, for the requests of one environment."""
    _mark(_lock_open_in_environment(environment_id), _find_started_in_environment(environment_id))


def mark_dependents_for_evaluation(deployed: ChangeRequest) -> None:
    """Mark the unapproved requests for the same content, which may have been waiting for this deployment.

    A locked one belongs to another environment's work, and is left to its periodic evaluation.
    """
    release = deployed.release
    base_id = release.base_id or release.pk
    _mark(_lock_dependents(deployed.project_id, release.content_digest, base_id), [])


@compiled_values
def _lock_dependents(project_id: int, digest: str, base_id: int) -> QuerySet[ChangeRequest, Any]:
    waiting = ChangeRequest.objects.filter(
        Q(release__content_digest=digest) | Q(release=base_id) | Q(release__base=base_id),
        project=project_id,
        state__in=[ChangeRequestState.BLOCKED, ChangeRequestState.AWAITING_APPROVAL],
    ).select_for_update(of=("self",), no_key=True, skip_locked=True)
    return waiting.values_list("number")


def _lock_open(condition: Q) -> QuerySet[ChangeRequest, Any]:
    requests = ChangeRequest.objects.select_for_update(of=("self",), no_key=True)
    return (
        requests.filter(condition, state__in=REEVALUATED_STATES)
        .order_by("number")
        .values_list("number")
    )


def _find_started(condition: Q) -> QuerySet[ChangeRequest, Any]:
    return ChangeRequest.objects.filter(condition, AWAITS_DEPLOYER).values_list("number")


@compiled_values
def _lock_open_in_environment(environment_id: int) -> QuerySet[ChangeRequest, Any]:
    return _lock_open(Q(environment=environment_id))


@compiled_values
def _find_started_in_environment(environment_id: int) -> QuerySet[ChangeRequest, Any]:
    return _find_started(Q(environment=environment_id))


def _mark(locked: list[tuple[Any, ...]], started: list[tuple[Any, ...]]) -> None:
    numbers = [number for (number,) in locked]
    if started:
        # A started request is skipped if locked: ending it locks the open ones, in the opposite order.
        unlocked = _find_started(Q(pk__in=[number for (number,) in started]))
        unlocked = unlocked.select_for_update(of=("self",), no_key=True, skip_locked=True)
        numbers += [number for (number,) in unlocked]
    if numbers:
        run_prepared_statement(_MARK_SQL, [timezone.now(), numbers])
    for (number,) in (*locked, *started):
        enqueue_reevaluation(number)


def mark_artifact_for_evaluation(artifact_id: int | None) -> None:
    """Mark the requests whose release contains any version of the artifact."""
    if artifact_id is not None:
        items = ReleaseItem.objects.filter(artifact_version__artifact=artifact_id)
        mark_for_evaluation(Q(release__in=items.values("release")))
