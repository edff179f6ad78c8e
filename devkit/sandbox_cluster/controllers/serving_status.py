"""Build the status of an InferenceService, including KServe's misleading quirks.

Modeled on kserve/kserve: ``inference_service_status.go`` in ``pkg/apis/serving/v1beta1`` and the
controller's ``predictor.go``. ``Ready`` stays true while an update fails and the old pods keep
serving. ``observedGeneration`` is the child Deployment's. ``Stopped`` is false for a healthy
service. A canary's status repeats its spec and does not report on its model.
"""

from typing import Any

from devkit.sandbox_cluster import inference
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.inference import InvalidPredictorError
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import POD, REPLICA_SET
from devkit.sandbox_cluster.store import now

KubernetesObject = dict[str, Any]
ConditionState = tuple[str, str, str]
"""Status, reason and message of a condition."""
_REVISION = "deployment.kubernetes.io/revision"
_INITIALIZER_CONTAINER, _SERVER_CONTAINER = "storage-initializer", "kserve-container"
_TRANSITIONS = {
    "Pending": "InProgress",
    "Loading": "InProgress",
    "Loaded": "UpToDate",
    "FailedToLoad": "BlockedByFailedLoad",
}


def is_complete(child: KubernetesObject) -> bool:
    """Return whether a Deployment has replaced all of its pods."""
    status, desired = child.get("status") or {}, child["spec"]["replicas"]
    counts = ("replicas", "updatedReplicas", "availableReplicas")
    return status.get("observedGeneration") == child["metadata"]["generation"] and all(
        status.get(name, 0) == desired for name in counts
    )


def is_ready_canary(child: KubernetesObject) -> bool:
    """Return whether any canary pod is available, even one that runs the previous model."""
    return bool((child.get("status") or {}).get("availableReplicas"))


def build_standard_status(
    cluster: Cluster,
    service: KubernetesObject,
    child: KubernetesObject,
    canaries: list[tuple[KubernetesObject, KubernetesObject]],
) -> KubernetesObject:
    """Return the status of a service in Standard mode, including its canaries."""
    predictor = _readiness(child)
    before = _current_conditions(service)
    # The route is reconciled after the predictor, and a model is loaded only when both are ready.
    was_ready = before.get("Ready", ("", "", ""))[0] == "True" and predictor[0] == "True"
    routed = ("True", "", "")
    if predictor[0] != "True" and before.get("IngressReady", ("", "", ""))[0] != "True":
        routed = ("False", "Predictor Deployment NotReady", "Predictor HTTPRoute not created")
    conditions = {
        "IngressReady": routed,
        "PredictorReady": predictor,
        "Ready": predictor if predictor[0] != "True" else routed,
        "Stopped": ("False", "", ""),
    }
    status = _base_status(service, child) | {
        "modelStatus": build_model_status(service, _list_pods(cluster, child), is_ready=was_ready),
        "components": {"predictor": {}},
    }
    if canaries:
        statuses = [_build_canary_status(canary, deployment) for canary, deployment in canaries]
        status["canaryStatuses"] = statuses
        all_ready = all(status["ready"] for status in statuses)
        conditions["CanaryPredictorReady"] = (
            ("True", "AllCanariesReady", "") if all_ready else ("False", "CanariesNotReady", "")
        )
    return status | {"conditions": _build_conditions(service, conditions)}


def _build_canary_status(canary: KubernetesObject, child: KubernetesObject) -> KubernetesObject:
    """Return a canary's status. KServe never sets its model status, so Go writes the zero value."""
    return {
        "name": canary["predictor"]["name"],
        "ready": is_ready_canary(child),
        "trafficPercent": canary["trafficPercent"],
        "modelStatus": {"transitionStatus": ""},
    }


def _readiness(child: KubernetesObject) -> ConditionState:
    """Derive readiness from a Deployment's conditions, as ``PropagateRawStatus`` does."""
    conditions = {
        entry["type"]: entry for entry in (child.get("status") or {}).get("conditions") or []
    }
    available, progressing = conditions.get("Available", {}), conditions.get("Progressing", {})
    if available.get("status") == "False":
        return _condition_state(available)
    if progressing.get("status") == "False" and progressing.get("message"):
        return _condition_state(progressing)
    if progressing.get("reason") == "NewReplicaSetAvailable":
        return _condition_state(progressing)
    if available.get("status") == "True":
        return _condition_state(available)
    return ("Unknown", *_condition_state(progressing)[1:]) if progressing else ("False", "", "")


def _condition_state(condition: KubernetesObject) -> ConditionState:
    return condition["status"], condition.get("reason", ""), condition.get("message", "")


def build_knative_status(
    cluster: Cluster,
    service: KubernetesObject,
    child: KubernetesObject,
    component: KubernetesObject,
) -> KubernetesObject:
    """Return the status of a service in Knative mode, including its traffic split."""
    pods = _list_pods(cluster, child)
    is_ready = component.get("latestReadyRevision") == component["latestCreatedRevision"]
    model = build_model_status(service, pods, is_ready=is_ready and is_complete(child))
    latest, reason = ("True", "") if is_complete(child) else ("Unknown", "Deploying")
    if model["transitionStatus"] == _TRANSITIONS["FailedToLoad"]:
        latest, reason = "False", "RevisionFailed"
    routed = ("True" if component.get("traffic") else "Unknown", "", "")
    conditions = {
        "IngressReady": routed,
        "LatestDeploymentReady": (latest, reason, ""),
        "PredictorConfigurationReady": (latest, reason, ""),
        "PredictorReady": (latest, reason, ""),
        "PredictorRouteReady": routed,
        "Ready": (latest, reason, ""),
        "RoutesReady": routed,
        "Stopped": ("False", "", ""),
    }
    return _base_status(service, child) | {
        "modelStatus": model,
        "components": {"predictor": component},
        "conditions": _build_conditions(service, conditions),
    }


def build_stopped_status(service: KubernetesObject) -> KubernetesObject:
    conditions = {"Ready": ("False", "Stopped", ""), "Stopped": ("True", "", "")}
    return {
        "deploymentMode": inference.get_mode(service),
        "modelStatus": {"transitionStatus": ""},
        "conditions": _build_conditions(service, conditions),
    }


def build_error_status(service: KubernetesObject, error: InvalidPredictorError) -> KubernetesObject:
    """Return the status after the predictor could not be built. Other fields stay unchanged."""
    status = clone(service.get("status") or {"modelStatus": {"transitionStatus": ""}})
    status["deploymentMode"] = inference.get_mode(service)
    if error.reason:
        states = (status.get("modelStatus") or {}).get("states") or {"activeModelState": ""}
        status["modelStatus"] = {
            **(status.get("modelStatus") or {}),
            "transitionStatus": "InvalidSpec",
            "states": {**states, "targetModelState": "FailedToLoad"},
            "lastFailureInfo": {"reason": error.reason, "message": error.failure_message},
        }
    initial = dict.fromkeys(("IngressReady", "PredictorReady", "Ready"), ("Unknown", "", ""))
    status["conditions"] = _build_conditions(service, initial | _current_conditions(service))
    return status


def build_model_status(
    service: KubernetesObject, pods: list[KubernetesObject], *, is_ready: bool
) -> KubernetesObject:
    """Derive the model status from the newest pod and ``Ready``, as ``PropagateModelStatus`` does."""
    status = clone((service.get("status") or {}).get("modelStatus") or {"transitionStatus": ""})
    ready = sum(_is_ready(pod) for pod in pods)
    status["copies"] = {"failedCopies": 0, **({"totalCopies": ready} if ready else {})}
    state, failure = _model_state(pods, is_ready=is_ready)
    if not state:
        return status
    states = {"activeModelState": "", **(status.get("states") or {}), "targetModelState": state}
    if state == "Loaded":
        states["activeModelState"] = state
    status |= {"states": states, "transitionStatus": _TRANSITIONS[state]}
    if failure:
        status["lastFailureInfo"] = failure
    return status


def _model_state(pods: list[KubernetesObject], *, is_ready: bool) -> tuple[str, KubernetesObject]:
    """Return the target model state ("" if undetermined) and any failure details."""
    if not pods:
        return "Pending", {}
    loading, serving = (
        _container_status(pods[0], _INITIALIZER_CONTAINER),
        _container_status(pods[0], _SERVER_CONTAINER),
    )
    if "running" in loading["state"]:
        return ("", {}) if loading["lastState"].get("terminated") else ("Loading", {})
    terminated = _find_failure(loading)
    if terminated is None and is_ready:
        return "Loaded", {}
    terminated = terminated or _find_failure(serving)
    if terminated is None:
        return "Pending", {}
    failure = {"reason": "ModelLoadFailed", "exitCode": terminated["exitCode"]}
    return "FailedToLoad", failure | (
        {"message": terminated["message"]} if terminated.get("message") else {}
    )


def _container_status(pod: KubernetesObject, name: str) -> KubernetesObject:
    status = pod.get("status") or {}
    entries = (status.get("initContainerStatuses") or []) + (status.get("containerStatuses") or [])
    empty: KubernetesObject = {"state": {}, "lastState": {}}
    container = next((entry for entry in entries if entry["name"] == name), empty)
    return {**container, "lastState": container.get("lastState") or {}}


def _find_failure(container: KubernetesObject) -> KubernetesObject | None:
    """Return the termination details of a failed container, or None."""
    terminated: KubernetesObject = container["state"].get("terminated") or {}
    if terminated.get("reason") == "Error":
        return terminated
    waiting = container["state"].get("waiting") or {}
    if waiting.get("reason") == "CrashLoopBackOff":
        before: KubernetesObject | None = container["lastState"].get("terminated")
        return before
    return None


def _is_ready(pod: KubernetesObject) -> bool:
    conditions = (pod.get("status") or {}).get("conditions") or []
    return any(
        condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions
    )


def _list_pods(cluster: Cluster, child: KubernetesObject) -> list[KubernetesObject]:
    """Return a Deployment's pods, newest first. Ties are ordered by newest revision."""
    owners = cluster.store.owned_by(REPLICA_SET, child)
    owners.sort(
        key=lambda replica_set: (
            -int((replica_set["metadata"].get("annotations") or {}).get(_REVISION, 0))
        )
    )
    pods = [pod for owner in owners for pod in cluster.store.owned_by(POD, owner)]
    return sorted(pods, key=lambda pod: str(pod["metadata"]["creationTimestamp"]), reverse=True)


def _base_status(service: KubernetesObject, child: KubernetesObject) -> KubernetesObject:
    metadata = service["metadata"]
    return {
        "deploymentMode": inference.get_mode(service),
        "observedGeneration": (child.get("status") or {}).get("observedGeneration", 0),
        "url": f"http://{metadata['name']}-{metadata['namespace']}.example.com",
    }


def _current_conditions(service: KubernetesObject) -> dict[str, ConditionState]:
    entries = (service.get("status") or {}).get("conditions") or []
    return {entry["type"]: _condition_state(entry) for entry in entries}


def _build_conditions(
    service: KubernetesObject, desired: dict[str, ConditionState]
) -> list[KubernetesObject]:
    before = {
        entry["type"]: entry for entry in (service.get("status") or {}).get("conditions") or []
    }
    conditions = []
    for kind, (status, reason, message) in sorted(desired.items()):
        previous = before.get(kind) or {}
        since = previous.get("lastTransitionTime") if previous.get("status") == status else None
        condition: KubernetesObject = {
            "type": kind,
            "status": status,
            "lastTransitionTime": since or now(),
        }
        condition |= {"reason": reason} if reason else {}
        condition |= {"message": message} if message else {}
        if status == "False" and kind not in {"Ready", "PredictorReady", "IngressReady"}:
            condition["severity"] = "Info"
        conditions.append(condition)
    return conditions
