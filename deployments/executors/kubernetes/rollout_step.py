"""The rollout step: wait for the new pods to become ready."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta

from audit.recording.record import record
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import ClusterRejected, RolloutStatus, Workload
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes import timeouts
from deployments.executors.kubernetes.apply_step import build_annotations
from deployments.executors.kubernetes.plan_step import get_previous_states
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.port import PermanentError
from deployments.executors.work import Work, poll_interval
from deployments.models import DeploymentStep, StepType
from releases.models import ChangeKind


def roll_out(work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]) -> None:
    """Complete the step of each workload whose new pods are ready, and suspend at the first other one.

    Raises:
        PermanentError: the rollout failed or timed out.
    """
    by_name = {placement.name: placement for placement in placements}
    before = get_previous_states(work)
    for step in work.open(StepType.ROLL_OUT):
        placement = by_name[step.workload]
        work.begin(step)
        status = placement.status(
            cluster, before[placement.name], build_annotations(work.change_request)
        )
        if work.change_request.kind == ChangeKind.ROLLBACK and not work.is_past_deadline:
            with suppress(ClusterRejected):  # the step's message has the command for an operator
                delete_stuck_pods(work, cluster, step, placement.workload, status)
        require_rollout_complete(work, step, placement, status)
        work.done(
            step,
            status.reason,
            event=DeploymentEvent.ROLLED_OUT,
            workload=str(placement.workload),
        )


def require_rollout_complete(
    work: Work, step: DeploymentStep, placement: WorkloadDeployer, status: RolloutStatus
) -> None:
    """Return if the rollout is complete; otherwise fail or suspend the deployment."""
    if not status.done:
        raise_if_failed(work, placement, status)
        work.suspend(step, status.reason, at_most=status.steady_in)


def require_rollback_complete(
    work: Work, step: DeploymentStep, status: RolloutStatus, waited: timedelta
) -> str:
    """Return the cluster's message if a restored workload is completely rolled out; otherwise suspend.

    Raises:
        ClusterRejected: the previous version does not start, or not in time.
    """
    if status.done:
        return status.reason
    if status.failed and waited.total_seconds() >= timeouts.ROLLBACK_GRACE_SECONDS:
        raise ClusterRejected(status.reason)
    timeout = min(work.target.timeout_seconds, timeouts.MAX_ROLLBACK_SECONDS)
    if waited.total_seconds() < timeout:
        work.suspend(step, status.reason, interval=poll_interval(waited))
    raise ClusterRejected(
        f"The previous version was applied, but its rollout did not complete within {timeout} "
        f"seconds. Last status: {status.reason}"
    )


def delete_stuck_pods(
    work: Work,
    cluster: ServingCluster,
    step: DeploymentStep,
    workload: Workload,
    status: RolloutStatus,
) -> None:
    """During a rollback, delete the pods of the failed revision that a StatefulSet will not replace.

    Each pod name is deleted at most once per step.

    Raises:
        ClusterRejected: the cluster denies it. The message has the command for an operator.
    """
    for pod in status.stuck_pods:
        deleted = step.record.get("deleted_pods", [])
        if pod.name in deleted:
            continue
        work.confirm()
        try:
            cluster.delete_pod(workload.namespace, pod)
        except ClusterRejected as error:
            raise ClusterRejected(f"{status.reason} {error.message}") from error
        with work.leased() as deployment:
            step.record = step.record | {"deleted_pods": [*deleted, pod.name]}
            step.save(update_fields=["record"])
            record(
                DeploymentEvent.POD_DELETED,
                subject=deployment,
                by=get_system_user(),
                pod=pod.name,
                workload=str(workload),
            )


def raise_if_failed(work: Work, placement: WorkloadDeployer, status: RolloutStatus) -> None:
    """Raise PermanentError if the rollout has failed or the deployment has timed out."""
    if status.failed:
        raise PermanentError(status.reason)
    if work.is_past_deadline:
        raise PermanentError(
            f"The rollout of {placement.workload} did not complete within the target's timeout of "
            f"{work.target.timeout_seconds} seconds. Last status: {status.reason}"
        )
