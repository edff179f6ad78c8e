"""Simulated service mesh metrics: request counts by workload and status code.

No real requests are sent. Each ready pod is assumed to serve requests at a fixed rate, and the
``failing_requests`` fault makes some of them fail. Names follow Istio:
https://istio.io/latest/docs/reference/config/metrics/
"""

from collections import defaultdict
from typing import Any, Final

from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from devkit.sandbox_cluster import images
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.resources import POD

REQUESTS_PER_SECOND: Final = 10.0
"""The request rate of each ready pod."""
FAILURE_RATE: Final = 0.1
"""The fraction of requests that fail under the ``failing_requests`` fault."""
_METRIC_HEADER: Final = (
    "# HELP istio_requests_total Total requests handled by a workload.\n"
    "# TYPE istio_requests_total counter\n"
)


class TrafficMetrics:
    """Accumulates request counts between scrapes."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._request_counts: dict[tuple[str, str, int], float] = defaultdict(float)
        """Request counts by namespace, workload and status code."""
        self._counted_at = cluster.clock()

    async def expose(self, _request: Request) -> Response:
        """Return the metrics in the Prometheus text format."""
        self._count()
        lines = [
            f'istio_requests_total{{destination_workload_namespace="{namespace}",'
            f'destination_workload="{workload}",response_code="{status}"}} {count:.3f}\n'
            for (namespace, workload, status), count in sorted(self._request_counts.items())
        ]
        return PlainTextResponse(
            _METRIC_HEADER + "".join(lines), media_type="text/plain; version=0.0.4"
        )

    def _count(self) -> None:
        current_time = self._cluster.clock()
        request_count = REQUESTS_PER_SECOND * (current_time - self._counted_at)
        self._counted_at = current_time
        for pod in self._cluster.store.all(POD):
            containers = pod.get("status", {}).get("containerStatuses") or []
            if not containers or not all(container["ready"] for container in containers):
                continue
            labels = pod["metadata"]["namespace"], _workload_name(pod)
            failing = request_count * FAILURE_RATE if self._has_request_fault(containers) else 0.0
            self._request_counts[*labels, 200] += request_count - failing
            self._request_counts[*labels, 500] += failing

    def _has_request_fault(self, containers: list[dict[str, Any]]) -> bool:
        faults = (
            self._cluster.faults.find_for_image(images.parse_image_reference(container["image"]))
            for container in containers
        )
        return any(fault is not None and fault.kind == "failing_requests" for fault in faults)


def _workload_name(pod: dict[str, Any]) -> str:
    """Return the name of the pod's workload, resolving a ReplicaSet to its Deployment."""
    metadata = pod["metadata"]
    owner = next(
        iter(metadata.get("ownerReferences") or []), {"kind": "", "name": metadata["name"]}
    )
    name: str = owner["name"]
    return name.rpartition("-")[0] if owner["kind"] == "ReplicaSet" else name
