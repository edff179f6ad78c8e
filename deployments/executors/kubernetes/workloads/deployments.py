"""Deployment workloads. Gatehouse creates a Deployment that does not exist yet."""

from typing import Final

from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.containers import ContainerWorkload


class DeploymentWorkload(ContainerWorkload):
    kind = WorkloadKind.DEPLOYMENT


WORKLOAD: Final = DeploymentWorkload()
