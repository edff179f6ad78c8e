"""Build and parse KServe 0.20 InferenceService objects.

Based on github.com/kserve/kserve at v0.20.0, and at aaac4e294dae for later versions.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from deployments.clients.cluster import (
    FIELD_MANAGER,
    LABEL_MANAGED_BY,
    Workload,
)
from deployments.clients.places import PLACES
from deployments.clients.serving import Predictor, Serving, ServingMode, ServingState

Object = dict[str, Any]

MODE = "serving.kserve.io/deploymentMode"
STOP = "serving.kserve.io/stop"
SOURCE = "internal.serving.kserve.io/storage-initializer-sourceuri"
"""The pod annotation in which KServe stores the URI that the storage initializer loads."""
OF_SERVICE = "serving.kserve.io/inferenceservice"
OF_REVISION = "serving.knative.dev/revision"
_SECOND_PROTOCOL = frozenset({"mlflow", "tensorrt"})
"""Formats whose runtimes in KServe's config/runtimes support only protocol v2.

A model without a protocol defaults to v1 (``ModelSpec.GetProtocol``) and would match none of them.
"""
MOST_PODS = 10_000
_FORMER_MODES = {"RawDeployment": ServingMode.STANDARD, "Serverless": ServingMode.KNATIVE}


# Building manifests


def to_apply(workload: Workload, serving: Serving) -> Object:
    """Build the complete manifest. Server-side apply releases every field that is omitted."""
    annotations = {MODE: str(serving.mode)}
    if serving.stopped:
        annotations[STOP] = "true"
    return {
        "apiVersion": PLACES[workload.kind].api_version,
        "kind": workload.kind.value,
        "metadata": {
            "name": workload.name,
            "namespace": workload.namespace,
            "annotations": annotations,
            "labels": {LABEL_MANAGED_BY: FIELD_MANAGER},
        },
        "spec": _spec(serving),
    }


def _spec(serving: Serving) -> Object:
    challenger = serving.challenger
    if challenger is None:
        return {"predictor": _predictor(serving.predictor)}
    if serving.mode is ServingMode.KNATIVE:
        return {
            "predictor": {**_predictor(challenger), "canaryTrafficPercent": serving.percent},
        }
    stable, sized_challenger = _with_all_their_pods(serving.predictor, challenger)
    canary = _predictor(sized_challenger)
    # The CRD requires a container name here. KServe's own clients send an empty one.
    canary["model"]["name"] = ""
    entry = {"trafficPercent": serving.percent, "predictor": canary}
    return {"predictor": _predictor(stable), "canary": [entry]}


def _with_all_their_pods(stable: Predictor, challenger: Predictor) -> tuple[Predictor, Predictor]:
    """Size both predictors for the full load, so that either can take over alone.

    KServe subtracts a canary's replicas from the predictor (``reconcileRawDeployment``), limits a
    canary to the predictor's count (``validateCanarySpecs``), and gives a canary without a count no
    pods at 0% (``canaryReplicaCount``). The predictor therefore requests the sum, up to its
    maximum.
    """
    stable_pods = _pods(stable)
    challenger_pods = min(
        _pods(challenger), max(stable.most - stable_pods, 1) if stable.most else MOST_PODS
    )
    total_pods = min(stable_pods + challenger_pods, stable.most or MOST_PODS)
    return replace(stable, replicas=total_pods), replace(challenger, replicas=challenger_pods)


def _pods(predictor: Predictor) -> int:
    return max(1 if predictor.replicas is None else predictor.replicas, 1)


def _predictor(predictor: Predictor) -> Object:
    model: Object = {
        "modelFormat": {"name": predictor.model_format},
        "storageUri": predictor.storage_uri,
    }
    if predictor.runtime:
        model["runtime"] = predictor.runtime
    elif predictor.model_format in _SECOND_PROTOCOL:
        model["protocolVersion"] = "v2"
    body: Object = {"annotations": dict(predictor.annotations), "model": model}
    if predictor.name:
        body["name"] = predictor.name
    if predictor.replicas is not None:
        body["minReplicas"] = predictor.replicas
    return body


# Parsing objects


def state_of(workload: Workload, live: Object) -> ServingState:
    """Parse the service's desired state."""
    metadata, spec = live["metadata"], live.get("spec") or {}
    annotations = metadata.get("annotations") or {}
    body = spec.get("predictor") or {}
    pinned = mode_of(live) is ServingMode.KNATIVE and body.get("canaryTrafficPercent") is not None
    return ServingState(
        workload=workload,
        exists=True,
        predictor=_alone(predictor_of(body), spec.get("canary") or [], live),
        mode=mode_of(live),
        canaries=len(spec.get("canary") or []) + pinned,
        stopped=annotations.get(STOP) == "true",
        is_ours=(metadata.get("labels") or {}).get(LABEL_MANAGED_BY) == FIELD_MANAGER,
    )


def _alone(stable: Predictor, canaries: list[Object], live: Object) -> Predictor:
    """Return the predictor with its replica count excluding canaries, and its maximum."""
    maximum = (live["spec"]["predictor"]).get("maxReplicas") or 0
    if stable.replicas is None:
        return replace(stable, most=maximum)
    canary_replicas = sum(
        (canary.get("predictor") or {}).get("minReplicas") or 0 for canary in canaries
    )
    own_replicas = max(stable.replicas - canary_replicas, 1) if canaries else stable.replicas
    return replace(
        stable, replicas=own_replicas, most=own_replicas if _others_scale(live) else maximum
    )


def _others_scale(live: Object) -> bool:
    """Return whether another field manager owns the replica count."""
    for entry in live["metadata"].get("managedFields") or []:
        fields = (entry.get("fieldsV1") or {}).get("f:spec") or {}
        if entry.get("manager") != FIELD_MANAGER and "f:minReplicas" in fields.get(
            "f:predictor", {}
        ):
            return True
    return False


def mode_of(live: Object) -> ServingMode:
    """Return the deployment mode, by its current or legacy name. The cluster's default is in the status."""
    mode = (live["metadata"].get("annotations") or {}).get(MODE)
    mode = mode or (live.get("status") or {}).get("deploymentMode")
    if mode in _FORMER_MODES:
        return _FORMER_MODES[mode]
    return ServingMode(mode) if mode in list(ServingMode) else ServingMode.STANDARD


def predictor_of(body: Object) -> Predictor:
    model = body.get("model") or {}
    return Predictor(
        storage_uri=model.get("storageUri") or "",
        model_format=(model.get("modelFormat") or {}).get("name") or "",
        runtime=model.get("runtime") or "",
        replicas=body.get("minReplicas"),
        name=body.get("name") or "",
        annotations=dict(body.get("annotations") or {}),
    )


def child_name(service: str, predictor: Predictor) -> str:
    """Return the name of a predictor's Deployment in the Standard mode."""
    middle = f"-{predictor.name}" if predictor.name else ""
    return f"{service}{middle}-predictor"


def latest_revision(live: Object) -> str:
    """Return the current predictor's Knative revision, or an empty string."""
    return str(component_of(live).get("latestCreatedRevision") or "")


def component_of(live: Object) -> Object:
    """Return the predictor's component status."""
    components = (live.get("status") or {}).get("components") or {}
    status: Object = components.get("predictor") or {}
    return status


def elsewhere(live: Object) -> tuple[str, ...]:
    """Describe the canaries and other revisions that receive traffic."""
    canaries = [
        (
            f"{canary.get('trafficPercent', 0)}% of traffic is assigned to canary "
            f"{(canary.get('predictor') or {}).get('name', '')}"
        )
        for canary in (live.get("spec") or {}).get("canary") or []
    ]
    latest = latest_revision(live)
    revisions = [
        f"{target.get('percent', 0)}% of traffic goes to revision {target.get('revisionName', '')}"
        for target in component_of(live).get("traffic") or []
        if target.get("percent") and target.get("revisionName") != latest
    ]
    return (*canaries, *revisions)


def part_of_revision(live: Object) -> int | None:
    """Return the latest revision's traffic percentage, or None until Knative reports it."""
    latest = latest_revision(live)
    shares = component_of(live).get("traffic") or []
    return next(
        (share.get("percent", 0) for share in shares if share.get("revisionName") == latest), None
    )


def part_of_service(route: Object, name: str) -> int | None:
    """Return the traffic percentage that an HTTPRoute sends to a Service, or None until it is accepted.

    ``canaryStatuses`` only repeats the spec. KServe 0.20.0 creates canaries but sends them no
    traffic. Later versions write weights into the route (``applyCanaryWeights`` in
    httproute_reconciler.go).
    """
    if not _is_in_force(route):
        return None
    percentages = []
    for rule in (route.get("spec") or {}).get("rules") or []:
        backends = rule.get("backendRefs") or []
        weights = {backend.get("name"): backend.get("weight", 1) for backend in backends}
        if total_weight := sum(weights.values()):
            percentages.append(round(weights.get(name, 0) * 100 / total_weight))
    return min(percentages, default=0)


def _is_in_force(route: Object) -> bool:
    """Return whether a gateway has accepted the route's current generation."""
    parents = (route.get("status") or {}).get("parents") or []
    conditions = [condition for parent in parents for condition in parent.get("conditions") or []]
    generation = route["metadata"].get("generation", 0)
    return bool(conditions) and all(
        condition.get("status") == "True" and condition.get("observedGeneration", 0) >= generation
        for condition in conditions
    )


def annotations_of(body: Mapping[str, Any]) -> Mapping[str, str]:
    """Return an object's annotations."""
    annotations: Mapping[str, str] = body["metadata"].get("annotations") or {}
    return annotations
