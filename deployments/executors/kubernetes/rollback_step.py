"""Restore the previous versions after a deployment has failed."""

from collections.abc import Sequence

from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import ClusterRejected
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.plan_step import get_previous_states
from deployments.executors.kubernetes.timeouts import should_retry
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.work import WAS_NEW_KEY, DeploymentSuspended, Work
from deployments.models import StepState, StepType


def roll_back_workloads(
    work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]
) -> list[str]:
    """Roll back every changed workload, and return the errors of those that failed.

    All workloads are restored at the same time, so a slow one does not keep the others on the
    failed release.
    """
    by_name = {placement.name: placement for placement in placements}
    before = get_previous_states(work)
    resume_times = []
    for step in work.open(StepType.ROLL_BACK):
        placement = by_name[step.workload]
        work.begin(step)
        try:
            description, status_message = placement.restore(
                work, cluster, step, before[placement.name]
            )
        except DeploymentSuspended as suspended:
            resume_times.append(suspended.resume_at)
        except ClusterRejected as error:
            if should_retry(work, error):
                raise
            work.failed(step, f"{placement.name} could not be rolled back: {error.message}")
        else:
            work.done(
                step,
                f"{placement.name} was rolled back to {description}. {status_message}",
                event=DeploymentEvent.WORKLOAD_ROLLED_BACK,
                keep_in_mind={WAS_NEW_KEY: not before[placement.name]["exists"]},
                workload=str(placement.workload),
                images=description,
            )
    if resume_times:
        raise DeploymentSuspended(min(resume_times))
    return [
        step.sentence
        for step in work.steps
        if step.verb == StepType.ROLL_BACK and step.state == StepState.FAILED
    ]
