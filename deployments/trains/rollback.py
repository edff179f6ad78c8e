"""Roll back a locked train, one stage at a time, last stage first.

Each rollback is an ordinary change request. It is submitted only when its turn comes, so the train never
holds a rollback and on-call staff can always submit their own.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby
from typing import cast

from django.db import transaction

from catalog.errors import AlreadyExists, DomainError, InvalidState
from catalog.models import User, get_system_user
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import plan_redeployment
from deployments.trains import transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import ReleaseTrain, TrainMember
from deployments.trains.states import FAILED_MEMBER_STATES, TrainState
from releases.actions.submit import open_change_request
from releases.errors import Quarantined
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.history.shipped import trace_shipped_artifacts
from releases.history.timeline import COMMIT, VALUES
from releases.models import ChangeKind, ChangeRequest
from releases.states import ChangeRequestState


def continue_rollback(train: ReleaseTrain, members: Sequence[TrainMember], requester: User) -> None:
    """Submit the rollbacks of the last stage that is still deployed, or finish."""
    pending = [member for member in members if not member.is_rollback_skipped]
    pending.sort(key=lambda member: (-member.stage.position, member.change_request.environment_id))
    for _, stage in groupby(pending, key=lambda member: member.stage.position):
        failures, is_done = {}, True
        for member in stage:
            try:
                is_done &= _roll_back_member(train, member, requester)
            except Quarantined:  # its message has the quarantine's reason, which is free text
                failures[member] = "The release to roll back to is quarantined."
            except DomainError as error:
                failures[member] = error.message
        if failures:
            transitions.store_problems(members, failures)
            transitions.stop(
                train, TrainState.ROLLBACK_STOPPED, TrainEvent.ROLLBACK_STOPPED, failures
            )
        if failures or not is_done:
            return
    if any(
        member.is_rollback_skipped and _find_running(member.change_request) for member in members
    ):
        private = {
            "reason": "Its rollback has ended, but skipped change requests are still deployed."
        }
        transitions.set_state(
            train, TrainState.CANCELED, TrainEvent.CANCELED, by=get_system_user(), private=private
        )
    else:
        transitions.set_state(
            train, TrainState.ROLLED_BACK, TrainEvent.ROLLED_BACK, by=get_system_user()
        )


def _find_running(request: ChangeRequest) -> set[str]:
    """Return the artifacts that the request has or may have shipped, and that nothing has replaced."""
    if request.deployed_at is None:
        doubts = get_deployed_state(request.environment_id).doubts
        return {name for row in doubts if row.number == request.number for name in row.artifacts}
    history = DeploymentHistory.load(request.environment_id)
    state = history.get_state_after(request.number)
    return set(trace_shipped_artifacts(history, state).running.values()) if state else set()


def _roll_back_member(train: ReleaseTrain, member: TrainMember, requester: User) -> bool:
    """Return whether nothing that the member shipped is deployed. If something is, submit a rollback.

    Raises:
        DomainError: the member cannot be rolled back, or its rollback did not deploy.
    """
    request, rollback = member.change_request, member.rollback
    if rollback is not None and not rollback.deployed_at:
        if rollback.state in FAILED_MEMBER_STATES:
            state = rollback.get_state_display().lower()
            raise InvalidState(f"The rollback {rollback.label} ended as {state}.")
        return False
    if not request.is_final:
        return False
    is_deployed = request.deployed_at is not None
    plan = _plan_rollback(request) if is_deployed else _plan_restore(request)
    if plan is None:
        return True
    if rollback and {*rollback.release.artifact_versions.all()} == {*plan.load_versions()}:
        raise InvalidState(f"The rollback {rollback.label} did not restore every artifact.")
    try:
        with transaction.atomic():
            member.rollback = open_change_request(
                plan,
                request.environment,
                kind=ChangeKind.ROLLBACK,
                reason=f"Rollback of release train {train.label}: {train.rollback_reason}",
                by=requester,
            )
    except AlreadyExists as error:  # a user or an automatic reaction was first
        if "change_request" not in error.extra:
            raise
        member.rollback_id = cast("int", error.extra["change_request"])
    member.save(update_fields=["rollback"])
    return False


def _plan_rollback(request: ChangeRequest) -> RollbackPlan | None:
    """Return the plan that undoes a deployed request, or None if nothing is left."""
    history = DeploymentHistory.load(request.environment_id)
    state = history.get_state_after(request.number)
    if state is None:
        return None
    shipped = trace_shipped_artifacts(history, state)
    replaced = sorted(shipped.replaced.values())
    if replaced and request.state != ChangeRequestState.ROLLED_BACK:
        raise InvalidState(
            f"A later deployment has replaced {', '.join(replaced)}, and a rollback would undo it too."
        )
    running = shipped.running
    if history.last_change([VALUES]) is state.after:
        running[VALUES] = "the Helm values"
    if not running and history.last_change([COMMIT]) is state.after:
        running[COMMIT] = "the deployed commit"
    if not running:
        return None
    for part in sorted(running.keys() - shipped.moved):
        plan = plan_rollback(history, only=history.stacks[part][-1].change)
        if plan and part in plan.changed:
            return plan
    raise InvalidState(
        f"Cannot roll back {', '.join(sorted(running.values()))}: {request.environment.name} has no "
        "earlier verified release that would leave its other artifacts unchanged."
    )


def _plan_restore(request: ChangeRequest) -> RollbackPlan | None:
    """Return the approved state if the request left the environment in an unknown state."""
    artifacts = _find_running(request)
    if not artifacts:
        return None
    return replace(plan_redeployment(request.environment, artifacts), undoes=request.number)
