"""Restore the previous versions after a deployment has failed."""

from collections.abc import Sequence

from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import ClusterRefused
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.pace import may_pass
from deployments.executors.kubernetes.placement import Placement
from deployments.executors.kubernetes.planning import before_of
from deployments.executors.work import Suspended, Work
from deployments.models import StepState, StepVerb


def put_back(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> list[str]:
    """Roll back every changed workload, and return the errors of those that failed.

    All workloads are restored at the same time, so a slow one does not keep the others on the
    failed release.
    """
    by_name = {placement.name: placement for placement in placements}
    before = before_of(work)
    resume_times = []
    for step in work.open(StepVerb.PUT_BACK):
        placement = by_name[step.workload]
        work.begin(step)
        try:
            description, status_message = placement.restore(
                work, cluster, step, before[placement.name]
            )
        except Suspended as suspended:
            resume_times.append(suspended.resume_at)
        except ClusterRefused as error:
            if may_pass(work, error):
                raise
            work.failed(step, f"{placement.name} could not be rolled back: {error.sentence}")
        else:
            work.done(
                step,
                f"{placement.name} was rolled back to {description}. {status_message}",
                event=DeploymentEvent.PUT_BACK,
                workload=str(placement.workload),
                images=description,
            )
    if resume_times:
        raise Suspended(min(resume_times))
    return [
        step.sentence
        for step in work.steps
        if step.verb == StepVerb.PUT_BACK and step.state == StepState.FAILED
    ]
