"""The HTTPRoute of an InferenceService, including the traffic weights of its canaries.

KServe creates an ``HTTPRoute`` when it is configured for the Gateway API. Versions after 0.20.0
give each ready canary a weight (``applyCanaryWeights`` in ``httproute_reconciler.go``). The
``unsplit_routes`` fault simulates 0.20.0, which sets no weights, and ``no_routes`` simulates KServe
with an Ingress.
"""

from typing import Any

from devkit.sandbox_cluster import inference, writes
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import garbage_collector
from devkit.sandbox_cluster.resources import HTTP_ROUTE, INFERENCE_SERVICE

KubernetesObject = dict[str, Any]
FIELD_MANAGER = "kserve-controller"
GATEWAY_MANAGER = "gateway-controller"
_PORT = 80
_TOTAL_WEIGHT = 100


def reconcile(
    cluster: Cluster, service: KubernetesObject, status: KubernetesObject, predictor: str
) -> None:
    """Route requests to the predictor once it is ready, and mark the route as accepted."""
    ready = {condition["type"]: condition["status"] for condition in status["conditions"]}
    if ready.get("PredictorReady") != "True":
        return
    if cluster.faults.has("no_routes"):
        remove(cluster, service)
        return
    backends = [{"kind": "Service", "name": predictor, "port": _PORT}]
    if inference.get_canaries(service) and not cluster.faults.has("unsplit_routes"):
        backends = _weighted_backends(service, status, predictor)
    host = f"{service['metadata']['name']}-{service['metadata']['namespace']}.example.com"
    _save_route(cluster, service, {"hostnames": [host], "rules": [{"backendRefs": backends}]})


def remove(cluster: Cluster, service: KubernetesObject) -> None:
    for route in cluster.store.owned_by(HTTP_ROUTE, service):
        garbage_collector.remove(cluster.store, HTTP_ROUTE, route)


def _weighted_backends(
    service: KubernetesObject, status: KubernetesObject, predictor: str
) -> list[KubernetesObject]:
    ready = {
        canary_status["name"]
        for canary_status in status.get("canaryStatuses") or []
        if canary_status["ready"]
    }
    canary_weights = {
        f"{service['metadata']['name']}-{canary['predictor']['name']}-predictor": canary[
            "trafficPercent"
        ]
        for canary in inference.get_canaries(service)
        if canary["predictor"]["name"] in ready
    }
    weights = {predictor: _TOTAL_WEIGHT - sum(canary_weights.values()), **canary_weights}
    return [
        {"kind": "Service", "name": name, "port": _PORT, "weight": weight}
        for name, weight in weights.items()
    ]


def _save_route(cluster: Cluster, service: KubernetesObject, spec: KubernetesObject) -> None:
    store, metadata = cluster.store, service["metadata"]
    live = store.find(HTTP_ROUTE, metadata["namespace"], metadata["name"])
    if live is None:
        body: KubernetesObject = {
            "metadata": {
                "name": metadata["name"],
                "namespace": metadata["namespace"],
                "ownerReferences": [writes.build_owner_reference(service, INFERENCE_SERVICE)],
            },
            "spec": spec,
        }
        live = writes.create(store, HTTP_ROUTE, body, FIELD_MANAGER)
    elif live["spec"] != spec:
        live = writes.update(store, HTTP_ROUTE, live, {**live, "spec": spec}, FIELD_MANAGER)
    _accept(cluster, live)


def _accept(cluster: Cluster, route: KubernetesObject) -> None:
    """Report, as the gateway would, that this generation of the route is accepted."""
    conditions = [
        {"type": kind, "status": "True", "observedGeneration": route["metadata"]["generation"]}
        for kind in ("Accepted", "ResolvedRefs")
    ]
    parent = {"parentRef": {"name": "kserve-ingress-gateway"}, "conditions": conditions}
    writes.update_status(cluster.store, HTTP_ROUTE, route, {"parents": [parent]}, GATEWAY_MANAGER)
