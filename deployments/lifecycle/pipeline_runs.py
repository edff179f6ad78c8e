"""Deployments that a pipeline run performs after a CI gate cleared it."""

from django.conf import settings
from django.utils import timezone

from catalog.models import User
from deployments.executors.registry import get_executor
from deployments.lifecycle import transitions
from deployments.lifecycle.queue import find_unreported_pipeline_run
from deployments.models import Deployment, Target
from deployments.models.target import find_target
from releases.clearance.queue_order import RUN_WAITING_WINDOW
from releases.clearance.tracking import refresh_clearance
from releases.models import ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import replace_reasons
from releases.states import PIPELINE_EXECUTOR


def is_deployed_manually(change_request: ChangeRequest) -> bool:
    """Return whether a person or a pipeline deploys it, rather than a worker."""
    target = find_target(change_request.environment_id)
    return target is not None and not change_request.imported and get_executor(target).is_attested


def has_pipeline_target(change_request: ChangeRequest) -> bool:
    """Return whether only a pipeline run can start its deployment."""
    target = find_target(change_request.environment_id)
    return (
        target is not None and not change_request.imported and target.executor == PIPELINE_EXECUTOR
    )


def record_waiting_run(change_request: ChangeRequest) -> None:
    """Keep a locked request's place in the queue, because a run is waiting to deploy it."""
    if has_pipeline_target(change_request):
        change_request.run_waiting_at = timezone.now()
        change_request.save(update_fields=["run_waiting_at"])


def assign_to_pipeline_run(change_request: ChangeRequest, account: User | None) -> None:
    """Record on a locked, started request that a run used its approval and is expected to report."""
    if not (change_request.awaits_deployer or is_deployed_manually(change_request)):
        return
    if change_request.held_by:  # no worker has stored yet that the cause has ended
        refresh_clearance(change_request)
    change_request.run_cleared_at = timezone.now()
    change_request.run_account = change_request.run_account or account
    replace_reasons(change_request, Effect.WAIT, ())
    change_request.check_again_at = None
    change_request.save(
        update_fields=["run_cleared_at", "run_account", "reasons", "held_by", "check_again_at"]
    )


def unassign_pipeline_run(change_request: ChangeRequest) -> None:
    """Undo ``assign_to_pipeline_run``: the CI system did not accept the clearance."""
    if change_request.run_cleared_at is None or change_request.is_final:
        return
    change_request.run_cleared_at = change_request.run_account = None
    change_request.check_again_at = timezone.now()
    change_request.save(update_fields=["run_cleared_at", "run_account", "check_again_at"])


def end_unreported_pipeline_run(environment_id: int) -> None:
    """End a deployment whose run has not reported in time as errored, if another request is queued.

    While nothing is queued, a slow run or a person can still report the result.
    """
    pk = find_unreported_pipeline_run(environment_id)
    if pk is None:
        return
    queue = ChangeRequest.objects.queued().filter(environment=environment_id)
    if Target.objects.filter(environment=environment_id, executor=PIPELINE_EXECUTOR).exists():
        queue = queue.filter(run_waiting_at__gt=timezone.now() - RUN_WAITING_WINDOW)
    if not queue.exists():
        return
    deployment = Deployment.objects.lock_with_request(pk)
    if find_unreported_pipeline_run(environment_id) is None:
        return  # the report arrived while we waited for the lock
    if deployment.change_request.run_cleared_at is None:
        transitions.mark_failed(
            deployment,
            why="The CI system did not start the approved run, and another change request was queued.",
        )
    else:
        transitions.mark_errored(
            deployment,
            why=f"The pipeline run did not report a result within {settings.GATE_RUN_TIMEOUT_SECONDS} "
            "seconds while another change request was queued, so the outcome is unknown.",
        )
