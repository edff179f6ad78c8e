"""Request the best version of a sweep, and change that choice until a person acts on it.

A sweep is a run of new versions without a pause. The caller has locked the project and the subscription.
"""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from django.db import transaction
from django.db.models import Exists, OuterRef, Q
from django.utils import timezone

from catalog.db.locking import lock_row
from catalog.errors import DomainError
from catalog.models import Environment, Tier, UserKind
from common.governance import Safeguard, governed
from models_registry.models import ModelVersion
from releases.actions.request_model_version import list_automatic_path, request_model_version
from releases.changes.queue import enqueue_reevaluation
from releases.context.loaders.production_floor import ProductionFloor
from releases.errors import AlreadyRequested, IncompatibleModel
from releases.evaluation.sweep_ranking import RankedVersion, rank_versions
from releases.model_review.compatibility import explain_incompatible
from releases.models import Approval, ChangeRequest, ModelCandidate, ModelSubscription
from releases.models.model_subscription import CANDIDATE_LIFETIME, get_releasable_versions
from releases.states import OPEN_STATES, STARTED_STATES, ChangeRequestState
from releases.workflow.automatic_requests import supersede_sweep_requests
from releases.workflow.skipped_models import skip_version

RECONSIDER_INTERVAL: Final = timedelta(seconds=30)
_MAX_ATTEMPTS: Final = 5
"""If this many versions are refused, the cause is the environment."""
_UNDECIDED_STATES: Final = {
    *OPEN_STATES,
    *STARTED_STATES,
    ChangeRequestState.DEPLOYED,
    ChangeRequestState.SUPERSEDED,
}


@governed(Safeguard.SYSTEM_ONLY)
def request_best_version(subscription: ModelSubscription) -> None:
    """Bring the request for the latest sweep up to date. The caller saves the subscription."""
    subscription.reconsider_at = None
    path = list_automatic_path(subscription.model.registry.project)
    versions = _load_members(subscription)
    if not (path and versions):
        return
    floor, requests = ProductionFloor.load(path[0]), _load_requests(versions)
    if _is_final(versions, requests, floor.environment):
        return
    subscription.reconsider_at = timezone.now() + RECONSIDER_INTERVAL
    if any(row.state in STARTED_STATES for row in requests):
        return
    for request in requests:  # production's policy may have changed
        if request.state == ChangeRequestState.BLOCKED:
            enqueue_reevaluation(request.number)
    ranking = rank_versions(versions, floor)
    _select(subscription, _set_aside_incompatible(ranking, path), path)
    if any(row.candidate.is_selected for row in versions):
        subscription.skip_reason = ""
    else:
        subscription.skip_reason = ModelCandidate.objects.get(
            version=ranking[0].version
        ).skip_reason


def _load_members(subscription: ModelSubscription) -> list[ModelVersion]:
    """Return them newest first. A version that was imported late joins its sweep."""
    members = get_releasable_versions().filter(
        model=subscription.model_id,
        number__range=(subscription.first_number, subscription.last_number),
    )
    ModelCandidate.objects.bulk_create(
        ModelCandidate(version_id=pk, sweep=subscription.first_number)
        for pk in members.filter(candidate=None).values_list("pk", flat=True)
    )
    related = members.select_related("candidate", "model", "artifact_version__artifact")
    return list(related.order_by("-number"))


def _load_requests(versions: Sequence[ModelVersion]) -> list[ChangeRequest]:
    approvals = Approval.objects.filter(change_request=OuterRef("pk"), voided_at=None)
    later = ChangeRequest.objects.filter(
        release__artifact_versions__artifact=versions[0].model.artifact_id,
        release__artifact_versions__model_version__number__gt=versions[0].number,
    )
    requests = ChangeRequest.objects.filter(
        Q(release__artifact_versions__in=[row.artifact_version_id for row in versions])
        | Q(pk__in=later.values("pk"))
    )
    related = requests.select_related("requested_by", "environment").distinct()
    return list(related.annotate(has_approval=Exists(approvals)))


def _is_final(
    versions: Sequence[ModelVersion], requests: Sequence[ChangeRequest], production: Environment
) -> bool:
    """The choice stands once someone has submitted or decided a request, or production has started one."""
    if min(row.candidate.created_at for row in versions) < timezone.now() - CANDIDATE_LIFETIME:
        return True
    for request in requests:
        if request.requested_by.kind != UserKind.SYSTEM or vars(request)["has_approval"]:
            return True
        if request.state not in _UNDECIDED_STATES or request.has_been_rolled_back:
            return True
        is_production = (
            request.environment == production or request.environment.tier == Tier.PRODUCTION
        )
        if is_production and request.state in {*STARTED_STATES, ChangeRequestState.DEPLOYED}:
            return True
    return False


def _set_aside_incompatible(
    ranking: Sequence[RankedVersion], path: Sequence[Environment]
) -> list[RankedVersion]:
    """Return the versions that can be requested. The owner gets a task for the best of the others."""
    messages = explain_incompatible([row.version for row in ranking], path)
    incompatible = [row.version for row in ranking if row.version.pk in messages]
    for version in incompatible:
        if version.candidate.skip_reason != messages[version.pk]:
            error = IncompatibleModel(messages[version.pk], version.pk)
            skip_version(version, error, assigns_task=version == incompatible[0])
    return [row for row in ranking if row.version.pk not in messages]


def _select(
    subscription: ModelSubscription, ranking: Sequence[RankedVersion], path: list[Environment]
) -> None:
    current = next((row for row in ranking if row.version.candidate.is_selected), None)
    untried = [row for row in ranking if _is_untried(row.version.candidate)]
    better = [row for row in untried if current is None or row.is_better_than(current)]
    for attempt, row in enumerate(better[:_MAX_ATTEMPTS]):
        try:
            _replace_selection(subscription, row, path, count=len(ranking))
        except AlreadyRequested as error:
            skip_version(row.version, error)
            break
        except DomainError as error:
            skip_version(row.version, error, assigns_task=attempt == 0)
        else:
            return
    if better:
        subscription.reconsider_at = None


def _is_untried(candidate: ModelCandidate) -> bool:
    return not candidate.is_selected and (candidate.is_incompatible or not candidate.skip_reason)


@transaction.atomic
def _replace_selection(
    subscription: ModelSubscription, best: RankedVersion, path: list[Environment], *, count: int
) -> None:
    """An automatic promotion of the former choice needs its environment's lock, so it cannot slip by."""
    version, project = best.version, subscription.model.registry.project
    selected = ModelCandidate.objects.filter(
        version__model=version.model_id, sweep=subscription.first_number, is_selected=True
    )
    former = list(selected.values_list("version__artifact_version", flat=True))
    for environment in project.environments.in_use().order_by("pk") if former else path[:1]:
        lock_row(environment)
    selected.update(is_selected=False)
    ModelCandidate.objects.filter(version=version).update(
        is_selected=True, skip_reason="", is_incompatible=False
    )
    supersede_sweep_requests(former, f"the request for {version}")
    request_model_version(version, path, reason=_describe_choice(best, count))
    version.candidate.is_selected = True


def _describe_choice(best: RankedVersion, count: int) -> str:
    number = best.version.number
    if count == 1:
        return f"Version {number} was registered in the model registry."
    if best.score is None:
        return f"Version {number} was selected from {count} new versions."
    return f"Version {number} has the best {best.score.label} of {count} new versions."
