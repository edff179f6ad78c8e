"""Links to the rollback dialog."""

from typing import Final

from django.db.models import Exists
from django.urls import reverse

from catalog.models import Environment
from releases.models import AttemptOutcome, ChangeRequest, EnvironmentState
from releases.models.environment_state import UNCERTAIN_OUTCOMES

DEFAULT_STATE: Final = "default"


def get_rollback_url(environment: Environment, to: str = DEFAULT_STATE) -> str:
    """Return the environment's page with the dialog open, optionally for the state after a request."""
    page = reverse("deployments:environment", args=[environment.project.slug, environment.name])
    return f"{page}?rollback={to}"


def get_failure_rollback_url(failed: ChangeRequest) -> str:
    """Return a link for messages. It opens the dialog only while nothing has followed the failure."""
    return f"{get_rollback_url(failed.environment)}&failed={failed.number}"


def should_offer_rollback(request: ChangeRequest) -> bool:
    """Return whether it is the latest attempt, may be partly deployed, and follows a successful one."""
    attempts = EnvironmentState.objects.filter(
        environment=request.environment_id, change_request__isnull=False
    )
    return attempts.filter(
        Exists(attempts.filter(outcome=AttemptOutcome.SUCCEEDED)),
        pk=attempts.order_by("-pk").values("pk")[:1],
        change_request=request,
        outcome__in=UNCERTAIN_OUTCOMES,
    ).exists()
