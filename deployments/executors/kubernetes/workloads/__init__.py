"""The workload kinds that artifacts can be bound to. Each module with a ``WORKLOAD`` defines one."""

import sys
from typing import Final

from common.plugins import load_modules
from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.base import WorkloadBindingType


def _load_workloads() -> dict[str, WorkloadBindingType]:
    modules = load_modules(sys.modules[__name__])
    workloads = [module.WORKLOAD for module in modules if hasattr(module, "WORKLOAD")]
    order = list(WorkloadKind)
    return {
        workload.kind.value: workload
        for workload in sorted(workloads, key=lambda workload: order.index(workload.kind))
    }


WORKLOADS: Final[dict[str, WorkloadBindingType]] = _load_workloads()

__all__ = ["WORKLOADS", "WorkloadBindingType"]
