"""What retiring an environment and archiving a project have in common."""

from collections.abc import Collection

from django.db.models import Q

from catalog.errors import WrongMoment
from catalog.models import Environment, Project
from deployments.findings.writing import close_finding
from deployments.status.observation import end_observation
from models_registry.models import Finding, RetrainingRequest
from releases.models import ChangeRequest
from releases.states import UNDER_WAY

_NAMED = 5


def refuse_under_way(environments: Collection[Environment], project: Project | None = None) -> None:
    """Let people bring to an end what they asked for there. The environments are locked.

    Args:
        project: where all of it ends, retraining of its models included.

    Raises:
        WrongMoment: with what has not ended.
    """
    requests = ChangeRequest.objects.filter(environment__in=environments)
    # A review that nobody does any more would hold the project's other changes for good.
    owed = Q(review__isnull=False, review__reviewed_at=None)
    under_way = requests.filter(Q(state__in=UNDER_WAY) | owed).order_by("number")
    left = [each.label for each in under_way[: _NAMED + 1]]
    if project is not None:
        trained = RetrainingRequest.objects.open().filter(model__registry__project=project)
        left += [each.label for each in trained.order_by("pk")[: _NAMED + 1]]
    if left:
        more = " and others" if len(left) > _NAMED else ""
        raise WrongMoment(
            f"{', '.join(left[:_NAMED])}{more} did not come to an end yet. Withdraw what is not wanted "
            "any more, review emergencies, and wait for what has begun."
        )


def forget_findings(environments: Collection[Environment], why: str) -> None:
    """Close what was found there and end the observation: nobody looks at what runs there any more."""
    for finding in Finding.objects.unsettled().filter(environment__in=environments, model=None):
        close_finding(finding, why)
    for environment in environments:
        end_observation(environment, reason=why)
