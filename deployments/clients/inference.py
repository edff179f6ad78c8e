"""InferenceServices as KServe 0.20 has them: what is sent, and what they say of themselves.

Facts from github.com/kserve/kserve at v0.20.0, and at aaac4e294dae for what follows it.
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
"""What KServe writes on a pod: the address that its storage initializer loads."""
OF_SERVICE = "serving.kserve.io/inferenceservice"
OF_REVISION = "serving.knative.dev/revision"
_SECOND_PROTOCOL = frozenset({"mlflow", "tensorrt"})
"""Formats of which every runtime in KServe's config/runtimes speaks the second protocol only.

A model that names no protocol counts as one of the first (``ModelSpec.GetProtocol``), and finds none of them.
"""
MOST_PODS = 10_000
_FORMER_MODES = {"RawDeployment": ServingMode.STANDARD, "Serverless": ServingMode.KNATIVE}


# What is sent


def to_apply(workload: Workload, serving: Serving) -> Object:
    """Write the body of an apply. It is always whole: what is left out is given up."""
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
    stable, beside = _with_all_their_pods(serving.predictor, challenger)
    canary = _predictor(beside)
    # The definition asks for a container's name here; KServe's own clients send an empty one.
    canary["model"]["name"] = ""
    entry = {"trafficPercent": serving.percent, "predictor": canary}
    return {"predictor": _predictor(stable), "canary": [entry]}


def _with_all_their_pods(stable: Predictor, challenger: Predictor) -> tuple[Predictor, Predictor]:
    """Let both have as many pods as if they were alone, so that nobody has too few when the other goes.

    KServe takes a canary's pods away from the predictor (``reconcileRawDeployment``), allows a canary no more
    than that one has (``validateCanarySpecs``), and gives one without a number none at 0 %
    (``canaryReplicaCount``). So the predictor is asked for the sum, up to what its owner allows.
    """
    theirs = _pods(stable)
    wanted = min(_pods(challenger), max(stable.most - theirs, 1) if stable.most else MOST_PODS)
    both = min(theirs + wanted, stable.most or MOST_PODS)
    return replace(stable, replicas=both), replace(challenger, replicas=wanted)


def _pods(predictor: Predictor) -> int:
    return max(1 if predictor.replicas is None else predictor.replicas, 1)


def _predictor(wanted: Predictor) -> Object:
    model: Object = {
        "modelFormat": {"name": wanted.model_format},
        "storageUri": wanted.storage_uri,
    }
    if wanted.runtime:
        model["runtime"] = wanted.runtime
    elif wanted.model_format in _SECOND_PROTOCOL:
        model["protocolVersion"] = "v2"
    body: Object = {"annotations": dict(wanted.annotations), "model": model}
    if wanted.name:
        body["name"] = wanted.name
    if wanted.replicas is not None:
        body["minReplicas"] = wanted.replicas
    return body


# What is read


def state_of(workload: Workload, live: Object) -> ServingState:
    """Read what the service is wanted to be."""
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
    """Return the predictor with the pods that it has without canaries, and how many it may be given."""
    most = (live["spec"]["predictor"]).get("maxReplicas") or 0
    if stable.replicas is None:
        return replace(stable, most=most)
    beside = sum((each.get("predictor") or {}).get("minReplicas") or 0 for each in canaries)
    alone = max(stable.replicas - beside, 1) if canaries else stable.replicas
    return replace(stable, replicas=alone, most=alone if _others_scale(live) else most)


def _others_scale(live: Object) -> bool:
    """Tell whether another manager has set the number of replicas: it is not ours to change."""
    for entry in live["metadata"].get("managedFields") or []:
        fields = (entry.get("fieldsV1") or {}).get("f:spec") or {}
        if entry.get("manager") != FIELD_MANAGER and "f:minReplicas" in fields.get(
            "f:predictor", {}
        ):
            return True
    return False


def mode_of(live: Object) -> ServingMode:
    """Read the mode, by either of its names; the cluster's default is in the status."""
    said = (live["metadata"].get("annotations") or {}).get(MODE)
    said = said or (live.get("status") or {}).get("deploymentMode")
    if said in _FORMER_MODES:
        return _FORMER_MODES[said]
    return ServingMode(said) if said in list(ServingMode) else ServingMode.STANDARD


def predictor_of(body: Object) -> Predictor:
    """Read one predictor."""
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
    """Return the name of the Knative revision of the present predictor; empty if there is none."""
    return str(component_of(live).get("latestCreatedRevision") or "")


def component_of(live: Object) -> Object:
    """Return what the status says of the predictor."""
    components = (live.get("status") or {}).get("components") or {}
    found: Object = components.get("predictor") or {}
    return found


def elsewhere(live: Object) -> tuple[str, ...]:
    """Tell who else gets requests: canaries beside the predictor, other revisions."""
    canaries = [
        f"{each.get('trafficPercent', 0)} % are meant for the canary "
        f"{(each.get('predictor') or {}).get('name', '')}"
        for each in (live.get("spec") or {}).get("canary") or []
    ]
    latest = latest_revision(live)
    revisions = [
        f"{each.get('percent', 0)} % go to the revision {each.get('revisionName', '')}"
        for each in component_of(live).get("traffic") or []
        if each.get("percent") and each.get("revisionName") != latest
    ]
    return (*canaries, *revisions)


def part_of_revision(live: Object) -> int | None:
    """Return the latest revision's part of the traffic, as Knative says; none while it does not."""
    latest = latest_revision(live)
    shares = component_of(live).get("traffic") or []
    return next(
        (each.get("percent", 0) for each in shares if each.get("revisionName") == latest), None
    )


def part_of_service(route: Object, name: str) -> int | None:
    """Return which part of the requests an HTTPRoute sends to a Service; none while no gateway follows it.

    ``canaryStatuses`` only repeat what was asked for. KServe 0.20.0 makes canaries and sends them nothing;
    what follows it writes weights into the route (``applyCanaryWeights`` in httproute_reconciler.go).
    """
    if not _is_in_force(route):
        return None
    parts = []
    for rule in (route.get("spec") or {}).get("rules") or []:
        backends = rule.get("backendRefs") or []
        weights = {each.get("name"): each.get("weight", 1) for each in backends}
        if whole := sum(weights.values()):
            parts.append(round(weights.get(name, 0) * 100 / whole))
    return min(parts, default=0)


def _is_in_force(route: Object) -> bool:
    """Tell whether a gateway has taken the present state of a route."""
    parents = (route.get("status") or {}).get("parents") or []
    conditions = [each for parent in parents for each in parent.get("conditions") or []]
    generation = route["metadata"].get("generation", 0)
    return bool(conditions) and all(
        each.get("status") == "True" and each.get("observedGeneration", 0) >= generation
        for each in conditions
    )


def annotations_of(body: Mapping[str, Any]) -> Mapping[str, str]:
    """Return an object's annotations."""
    found: Mapping[str, str] = body["metadata"].get("annotations") or {}
    return found
