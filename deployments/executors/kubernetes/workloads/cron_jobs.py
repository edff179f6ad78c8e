"""CronJob workloads. The next run uses the new image, so there is no rollout."""

from typing import Final

from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.containers import ContainerWorkload


class CronJobWorkload(ContainerWorkload):
    kind = WorkloadKind.CRON_JOB


WORKLOAD: Final = CronJobWorkload()
