"""Stop and restore: stop a deployment, and submit a rollback unless the executor restores the target.

It is an ordinary rollback by the user who stopped the deployment. The sweep submits it if the
executor's restore fails, or if the process died first.
"""

from collections.abc import Collection
from typing import cast

from catalog.errors import AlreadyExists, DomainError, InvalidState
from catalog.models import User
from deployments.actions.stop_deployment import record_stop_rollback, stop_deployment
from deployments.lifecycle.state_history import get_outcome
from deployments.lifecycle.stopping import plan_stop
from deployments.live_state.rollback import roll_back
from deployments.models import Stop
from releases.models import AttemptOutcome, ChangeKind, ChangeRequest
from releases.states import ACTIVE_STATES, ChangeRequestState


def stop_and_restore(
    change_request: ChangeRequest,
    *,
    reason: str,
    lost: bool = False,
    risks: Collection[str] | None = None,
    by: User,
) -> Stop:
    """See ``stop_deployment``. The deployment is stopped even if no rollback can be submitted.

    Args:
        risks: see ``roll_back``. They apply only to a rollback that is submitted now.
    """
    running = change_request.deployments.unfinished().first()
    if lost and by.is_person and running and not plan_stop(running).restores_itself:
        # Submit the rollback first. Otherwise a queued promotion could start ahead of it.
        stop_and_restore(change_request, reason=reason, risks=risks, by=by)
    stop = stop_deployment(change_request, reason=reason, lost=lost, by=by)
    submit_stop_rollback(stop.pk, risks)
    return Stop.objects.get(pk=stop.pk)


def submit_stop_rollback(deployment_id: int, risks: Collection[str] | None = ()) -> None:
    """Submit a stopped deployment's rollback if it is due. By default, it accepts no risk. Idempotent."""
    stop = Stop.objects.filter(pk=deployment_id, deployment__is_to_take_back=True).first()
    if stop is None:
        return
    deployment = stop.deployment
    if not deployment.is_finished and plan_stop(deployment).restores_itself:
        return
    outcome = get_outcome(deployment.state, list(deployment.steps.all()))
    if outcome == AttemptOutcome.RESTORED or not stop.may_need_rollback:
        record_stop_rollback(deployment_id)
        return
    try:
        number = _find_rollback(deployment.change_request) or _submit_rollback(stop, risks)
    except DomainError as error:
        record_stop_rollback(deployment_id, error=error.message)
    else:
        record_stop_rollback(deployment_id, number=number)


def _find_rollback(stopped: ChangeRequest) -> int | None:
    rollbacks = ChangeRequest.objects.filter(
        environment=stopped.environment_id,
        kind=ChangeKind.ROLLBACK,
        undoes=stopped,
        state__in=[*ACTIVE_STATES, ChangeRequestState.DEPLOYED],
    )
    return rollbacks.values_list("number", flat=True).first()


def _submit_rollback(stop: Stop, risks: Collection[str] | None) -> int:
    environment, user = stop.deployment.environment, stop.stopped_by
    if later := environment.deployments.filter(pk__gt=stop.pk).first():
        raise InvalidState(
            f"{later.change_request.label} has started since, and a rollback would undo it too."
        )
    user.confirmation_ids = stop.confirmation_ids
    try:
        return roll_back(environment, reason=stop.reason, risks=risks, by=user).number
    except AlreadyExists as error:
        if "change_request" not in error.extra:
            raise
        return cast("int", error.extra["change_request"])
