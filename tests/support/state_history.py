"""Write or remove the history of states without running a deployment."""

from django.utils import timezone

from catalog.models import get_system_user
from deployments.lifecycle.state_history import record_history
from releases.models import ChangeRequest, EnvironmentState, StateItem
from releases.workflow import transitions


def forget_history() -> None:
    """Make the database look as if only 0.6.0, which stores no history, had written it."""
    ChangeRequest.objects.update(restores=None, undoes=None)
    StateItem.objects.all().delete()
    EnvironmentState.objects.all().delete()


def record_success(request: ChangeRequest) -> None:
    """End a queued request as a worker would, in an environment without a target."""
    now, system_user = timezone.now(), get_system_user()
    transitions.mark_deploying(request, by=system_user)
    transitions.mark_verifying(request, by=system_user)
    request.deployments.create(
        environment=request.environment,
        state="succeeded",
        finished_at=now,
        give_up_at=now,
        lease_until=now,
    )
    record_history(request.environment_id)
    transitions.mark_deployed(request, by=system_user, what="it runs")
