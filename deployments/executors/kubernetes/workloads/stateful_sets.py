"""StatefulSet workloads."""

from typing import Final

from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.containers import ContainerWorkload


class StatefulSetWorkload(ContainerWorkload):
    kind = WorkloadKind.STATEFUL_SET


WORKLOAD: Final = StatefulSetWorkload()
