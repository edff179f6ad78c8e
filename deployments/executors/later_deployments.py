"""Whether a deployment has replaced a change that was made outside Gatehouse."""

from datetime import datetime

from releases.models import AttemptOutcome
from releases.models.environment_state import EnvironmentState


def find_replacement(environment_id: int, artifact: str, at: datetime) -> EnvironmentState | None:
    """Return the first successful deployment of the artifact that started after the change."""
    states = EnvironmentState.objects.filter(
        environment=environment_id,
        outcome=AttemptOutcome.SUCCEEDED,
        started_at__gt=at,
        items__artifact__name=artifact,
        items__is_applied=True,
    )
    return states.order_by("pk").first()
