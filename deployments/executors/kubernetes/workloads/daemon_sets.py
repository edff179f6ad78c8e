"""DaemonSet workloads."""

from typing import Final

from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.containers import ContainerWorkload


class DaemonSetWorkload(ContainerWorkload):
    kind = WorkloadKind.DAEMON_SET


WORKLOAD: Final = DaemonSetWorkload()
