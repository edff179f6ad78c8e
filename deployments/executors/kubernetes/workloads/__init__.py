"""The kinds of workload that artifacts are bound to: each file with a ``WORKLOAD`` is one."""

import sys
from typing import Final

from common.plugins import load_modules
from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workloads.port import BoundWorkload


def _found() -> dict[str, BoundWorkload]:
    modules = load_modules(sys.modules[__name__])
    found = [each.WORKLOAD for each in modules if hasattr(each, "WORKLOAD")]
    order = list(WorkloadKind)
    return {
        each.kind.value: each for each in sorted(found, key=lambda each: order.index(each.kind))
    }


WORKLOADS: Final[dict[str, BoundWorkload]] = _found()

__all__ = ["WORKLOADS", "BoundWorkload"]
