"""Argo Rollouts workloads, which shift traffic with their own steps."""

from typing import Final

from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.containers import ContainerWorkload


class RolloutWorkload(ContainerWorkload):
    kind = WorkloadKind.ROLLOUT


WORKLOAD: Final = RolloutWorkload()
