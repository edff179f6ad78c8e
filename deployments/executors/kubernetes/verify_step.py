"""The verify step: compare what each pod reports with the approved version."""

from collections.abc import Sequence

from deployments.audit_events import DeploymentEvent
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.work import Work
from deployments.models import StepType


def verify(work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]) -> None:
    """Compare every running pod of every workload with the approved version.

    Raises:
        PermanentError: a pod runs a different version, or no pod is running.
        TransientError: the nodes do not report their images.
    """
    by_name = {placement.name: placement for placement in placements}
    for step in work.open(StepType.VERIFY):
        if not step.workload:
            continue  # a post-deploy check, which runs afterwards
        placement = by_name[step.workload]
        work.begin(step)
        pods = placement.compare(work, cluster, step)
        work.done(
            step,
            _format_result(pods, placement),
            event=DeploymentEvent.VERIFIED,
            workload=str(placement.workload),
            images=placement.description,
            pods=pods,
        )


def _format_result(pods: int, placement: WorkloadDeployer) -> str:
    if not pods:
        return f"No pod is running now. The next one will use the approved version: {placement.description}."
    subject = "1 pod is" if pods == 1 else f"{pods} pods are"
    if isinstance(
        placement, InferenceServiceDeployer
    ):  # a model server reports no digest of the files it loaded
        return f"{subject} configured to load the approved model URI: {placement.description}."
    if isinstance(placement, ContainerWorkloadDeployer) and placement.variables:
        return f"{subject} running with the approved versions: {placement.description}."
    return f"{subject} running the approved digest: {placement.description}."


def summarize_verification(placements: Sequence[WorkloadDeployer]) -> str:
    """Summarize what was verified."""
    return (
        "; ".join(
            f"{placement.name} references {placement.description}" for placement in placements
        )
        or "no workload was changed"
    )
