"""Nudges of the carry-out: sent after the commit, by name. A lost one costs one sweep's interval."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.db.models import QuerySet
from django.utils import timezone

from catalog import nudges
from deployments.models import Deployment, DeploymentState
from models_registry.models import ModelVersion
from releases.models import ChangeRequest
from releases.queue import CARRY_OUT
from releases.states import OPEN

REEVALUATE_ENVIRONMENT = "releases.reevaluate_environment"

TAKE_BACK = "deployments.take_back"

DRY_RUNS_AT_ONCE = 50
"""Of one sweep; the next one comes in seconds."""
STALE_AFTER = 60
"""Seconds: the sweep asks again long before, so an older nudge has nothing left to say."""


def nudge(number: int) -> None:
    """Let a worker carry out the change request, or go on with it."""
    nudges.nudge(CARRY_OUT, number, expires=STALE_AFTER)


def nudge_to_take_back(deployment_id: int) -> None:
    """Let a worker ask for the way back from what failed its verification."""
    nudges.nudge(TAKE_BACK, deployment_id)


def nudge_reevaluation_of(environment_id: int) -> None:
    """Let a worker evaluate the environment's open change requests again: what they signed changed."""
    nudges.nudge(REEVALUATE_ENVIRONMENT, environment_id)


def nudge_next(environment_id: int) -> None:
    """Let a worker start the head of this environment's queue."""
    waiting = ChangeRequest.objects.waiting_for_carry_out().filter(environment_id=environment_id)
    number = waiting.values_list("number", flat=True).first()
    if number is not None:
        nudge(number)


def find_unreported() -> QuerySet[Deployment]:
    """Return the deployments whose pipeline run may no longer hold the queue."""
    cutoff = timezone.now() - timedelta(seconds=settings.GATE_RUN_TIMEOUT_SECONDS)
    return Deployment.objects.unfinished().filter(change_request__run_cleared_at__lte=cutoff)


def forgotten() -> Iterator[int]:
    """Yield the change requests that no worker is busy with although one could be.

    Abandoned and retried deployments, and the head of the queue of every environment in which
    nothing is being deployed, or a pipeline run has not reported in time.
    """
    yield from Deployment.objects.abandoned().values_list("change_request_id", flat=True)
    waiting = ChangeRequest.objects.waiting_for_carry_out().exclude(environment_id__in=_busy())
    heads: dict[int, int] = {}
    for environment_id, number in waiting.values_list("environment_id", "number"):
        heads.setdefault(environment_id, number)
    yield from heads.values()


def _busy() -> QuerySet[Deployment, Any]:
    """Return a subquery for the environments in which the queue has to wait."""
    unfinished = Deployment.objects.unfinished()
    return unfinished.exclude(pk__in=find_unreported()).values("environment_id")


def models_about_to_go(number: int) -> QuerySet[ModelVersion]:
    """Return the model versions that the change request puts somewhere, if it is its turn.

    Those of a registry that is switched off are left out: it is asked nothing.
    """
    about_to_go = ChangeRequest.objects.waiting_for_carry_out().filter(pk=number)
    releases = about_to_go.exclude(environment_id__in=_busy()).values("release_id")
    return ModelVersion.objects.filter(
        artifact_version__releases__in=releases, model__registry__is_active=True
    ).order_by("pk")


def due_dry_runs() -> list[int]:
    """Return the change requests whose targets are to be asked now."""
    due = ChangeRequest.objects.filter(state__in=OPEN, dry_run_due_at__lte=timezone.now())
    return list(due.order_by("dry_run_due_at").values_list("number", flat=True)[:DRY_RUNS_AT_ONCE])


def ever_put(artifact_version_id: int) -> list[int]:
    """Return the environments in which the version arrived at some time; it may run there still."""
    arrived = Deployment.objects.filter(
        state=DeploymentState.SUCCEEDED,
        change_request__release__items__artifact_version=artifact_version_id,
    )
    return list(arrived.order_by().values_list("environment_id", flat=True).distinct())
