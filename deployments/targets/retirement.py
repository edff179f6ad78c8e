"""Helpers shared by retiring an environment and archiving a project."""

from collections.abc import Collection

from django.db.models import Q

from catalog.errors import InvalidState
from catalog.models import Environment, Project
from deployments.findings.transitions import close_finding
from deployments.status.observation import end_observation
from models_registry.models import Finding, RetrainingRequest
from releases.models import ChangeRequest
from releases.states import ACTIVE_STATES

_MAX_LISTED = 5


def require_nothing_in_progress(
    environments: Collection[Environment], project: Project | None = None
) -> None:
    """Require that the locked environments have no unfinished work.

    Args:
        project: also check this project's retraining requests.

    Raises:
        InvalidState: work is unfinished. The message lists it.
    """
    requests = ChangeRequest.objects.filter(environment__in=environments)
    # An emergency review that can no longer be done would block the project's other changes
    # forever.
    review_pending = Q(review__isnull=False, review__reviewed_at=None)
    in_progress = requests.filter(Q(state__in=ACTIVE_STATES) | review_pending).order_by("number")
    labels = [request.label for request in in_progress[: _MAX_LISTED + 1]]
    if project is not None:
        retraining = RetrainingRequest.objects.open().filter(model__registry__project=project)
        labels += [request.label for request in retraining.order_by("pk")[: _MAX_LISTED + 1]]
    if labels:
        more = " and others" if len(labels) > _MAX_LISTED else ""
        raise InvalidState(
            f"Still in progress: {', '.join(labels[:_MAX_LISTED])}{more}. Withdraw requests that are "
            "no longer needed, review emergency changes, and wait for running deployments."
        )


def stop_monitoring(environments: Collection[Environment], reason: str) -> None:
    """Resolve the environments' findings and stop observing their live state."""
    for finding in Finding.objects.unsettled().filter(environment__in=environments, model=None):
        close_finding(finding, reason)
    for environment in environments:
        end_observation(environment, reason=reason)
