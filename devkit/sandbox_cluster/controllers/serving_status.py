"""The status of an InferenceService, with the habits of KServe's own that mislead whoever trusts it.

After kserve/kserve: ``inference_service_status.go`` in ``pkg/apis/serving/v1beta1``, and ``predictor.go`` of
its controller. ``Ready`` stays true while an update fails beside what serves; ``observedGeneration`` is the
child Deployment's; ``Stopped`` is false when all is well; a canary's status repeats its spec and says nothing
of its model.
"""

from typing import Any

from devkit.sandbox_cluster import inference
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.inference import Unserved
from devkit.sandbox_cluster.objects import clone
from devkit.sandbox_cluster.resources import POD, REPLICA_SET
from devkit.sandbox_cluster.store import now

Object = dict[str, Any]
Said = tuple[str, str, str]
"""Status, reason and message of a condition."""
_REVISION = "deployment.kubernetes.io/revision"
_LOADS, _SERVES = "storage-initializer", "kserve-container"
_TRANSITIONS = {
    "Pending": "InProgress",
    "Loading": "InProgress",
    "Loaded": "UpToDate",
    "FailedToLoad": "BlockedByFailedLoad",
}


def is_complete(child: Object) -> bool:
    """Whether a Deployment has replaced all of its pods."""
    status, wanted = child.get("status") or {}, child["spec"]["replicas"]
    counts = ("replicas", "updatedReplicas", "availableReplicas")
    return status.get("observedGeneration") == child["metadata"]["generation"] and all(
        status.get(name, 0) == wanted for name in counts
    )


def is_ready_canary(child: Object) -> bool:
    """Whether any of its pods is available, be it of the model before."""
    return bool((child.get("status") or {}).get("availableReplicas"))


def of_standard(
    cluster: Cluster, service: Object, child: Object, beside: list[tuple[Object, Object]]
) -> Object:
    """Tell how the predictor and its canaries are."""
    predictor = _readiness(child)
    before = _known(service)
    # The route is looked at after the predictor, and a model counts as loaded only when both are ready.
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
    status = _common(service, child) | {
        "modelStatus": model_status(service, _pods(cluster, child), is_ready=was_ready),
        "components": {"predictor": {}},
    }
    if beside:
        statuses = [_of_canary(canary, each) for canary, each in beside]
        status["canaryStatuses"] = statuses
        every = all(each["ready"] for each in statuses)
        conditions["CanaryPredictorReady"] = (
            ("True", "AllCanariesReady", "") if every else ("False", "CanariesNotReady", "")
        )
    return status | {"conditions": _conditions(service, conditions)}


def _of_canary(canary: Object, child: Object) -> Object:
    """Repeat the spec: no model status is ever set, and Go writes the empty one."""
    return {
        "name": canary["predictor"]["name"],
        "ready": is_ready_canary(child),
        "trafficPercent": canary["trafficPercent"],
        "modelStatus": {"transitionStatus": ""},
    }


def _readiness(child: Object) -> Said:
    """Judge a Deployment by its conditions, as ``PropagateRawStatus`` does."""
    known = {each["type"]: each for each in (child.get("status") or {}).get("conditions") or []}
    available, progressing = known.get("Available", {}), known.get("Progressing", {})
    if available.get("status") == "False":
        return _said(available)
    if progressing.get("status") == "False" and progressing.get("message"):
        return _said(progressing)
    if progressing.get("reason") == "NewReplicaSetAvailable":
        return _said(progressing)
    if available.get("status") == "True":
        return _said(available)
    return ("Unknown", *_said(progressing)[1:]) if progressing else ("False", "", "")


def _said(condition: Object) -> Said:
    return condition["status"], condition.get("reason", ""), condition.get("message", "")


def of_revisions(cluster: Cluster, service: Object, child: Object, known: Object) -> Object:
    """Tell how the latest revision is, and who gets which part of the traffic."""
    pods = _pods(cluster, child)
    is_ready = known.get("latestReadyRevision") == known["latestCreatedRevision"]
    model = model_status(service, pods, is_ready=is_ready and is_complete(child))
    latest, reason = ("True", "") if is_complete(child) else ("Unknown", "Deploying")
    if model["transitionStatus"] == _TRANSITIONS["FailedToLoad"]:
        latest, reason = "False", "RevisionFailed"
    routed = ("True" if known.get("traffic") else "Unknown", "", "")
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
    return _common(service, child) | {
        "modelStatus": model,
        "components": {"predictor": known},
        "conditions": _conditions(service, conditions),
    }


def stopped(service: Object) -> Object:
    """Tell that somebody stopped the service."""
    conditions = {"Ready": ("False", "Stopped", ""), "Stopped": ("True", "", "")}
    return {
        "deploymentMode": inference.mode_of(service),
        "modelStatus": {"transitionStatus": ""},
        "conditions": _conditions(service, conditions),
    }


def unserved(service: Object, problem: Unserved) -> Object:
    """Tell that the controller cannot make a predictor; everything else stays as it was."""
    status = clone(service.get("status") or {"modelStatus": {"transitionStatus": ""}})
    status["deploymentMode"] = inference.mode_of(service)
    if problem.reason:
        states = (status.get("modelStatus") or {}).get("states") or {"activeModelState": ""}
        status["modelStatus"] = {
            **(status.get("modelStatus") or {}),
            "transitionStatus": "InvalidSpec",
            "states": {**states, "targetModelState": "FailedToLoad"},
            "lastFailureInfo": {"reason": problem.reason, "message": problem.failure_message},
        }
    at_first = dict.fromkeys(("IngressReady", "PredictorReady", "Ready"), ("Unknown", "", ""))
    status["conditions"] = _conditions(service, at_first | _known(service))
    return status


def model_status(service: Object, pods: list[Object], *, is_ready: bool) -> Object:
    """Tell how far the model is, as ``PropagateModelStatus`` sees it: by the newest pod, and by ``Ready``."""
    status = clone((service.get("status") or {}).get("modelStatus") or {"transitionStatus": ""})
    ready = sum(_is_ready(pod) for pod in pods)
    status["copies"] = {"failedCopies": 0, **({"totalCopies": ready} if ready else {})}
    state, failure = _state(pods, is_ready=is_ready)
    if not state:
        return status
    states = {"activeModelState": "", **(status.get("states") or {}), "targetModelState": state}
    if state == "Loaded":
        states["activeModelState"] = state
    status |= {"states": states, "transitionStatus": _TRANSITIONS[state]}
    if failure:
        status["lastFailureInfo"] = failure
    return status


def _state(pods: list[Object], *, is_ready: bool) -> tuple[str, Object]:
    """Answer the state of the model that is wanted, empty while it is not decided, and a failure."""
    if not pods:
        return "Pending", {}
    loading, serving = _container(pods[0], _LOADS), _container(pods[0], _SERVES)
    if "running" in loading["state"]:
        return ("", {}) if loading["lastState"].get("terminated") else ("Loading", {})
    ended = _ended(loading)
    if ended is None and is_ready:
        return "Loaded", {}
    ended = ended or _ended(serving)
    if ended is None:
        return "Pending", {}
    failure = {"reason": "ModelLoadFailed", "exitCode": ended["exitCode"]}
    return "FailedToLoad", failure | ({"message": ended["message"]} if ended.get("message") else {})


def _container(pod: Object, name: str) -> Object:
    status = pod.get("status") or {}
    listed = (status.get("initContainerStatuses") or []) + (status.get("containerStatuses") or [])
    nothing: Object = {"state": {}, "lastState": {}}
    found = next((each for each in listed if each["name"] == name), nothing)
    return {**found, "lastState": found.get("lastState") or {}}


def _ended(container: Object) -> Object | None:
    """Return how a container ended badly, or nothing."""
    terminated: Object = container["state"].get("terminated") or {}
    if terminated.get("reason") == "Error":
        return terminated
    waiting = container["state"].get("waiting") or {}
    if waiting.get("reason") == "CrashLoopBackOff":
        before: Object | None = container["lastState"].get("terminated")
        return before
    return None


def _is_ready(pod: Object) -> bool:
    conditions = (pod.get("status") or {}).get("conditions") or []
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)


def _pods(cluster: Cluster, child: Object) -> list[Object]:
    """List a Deployment's pods, the newest first; within a second those of the newest revision."""
    owners = cluster.store.owned_by(REPLICA_SET, child)
    owners.sort(
        key=lambda each: -int((each["metadata"].get("annotations") or {}).get(_REVISION, 0))
    )
    pods = [pod for owner in owners for pod in cluster.store.owned_by(POD, owner)]
    return sorted(pods, key=lambda pod: str(pod["metadata"]["creationTimestamp"]), reverse=True)


def _common(service: Object, child: Object) -> Object:
    metadata = service["metadata"]
    return {
        "deploymentMode": inference.mode_of(service),
        "observedGeneration": (child.get("status") or {}).get("observedGeneration", 0),
        "url": f"http://{metadata['name']}-{metadata['namespace']}.example.com",
    }


def _known(service: Object) -> dict[str, Said]:
    listed = (service.get("status") or {}).get("conditions") or []
    return {each["type"]: _said(each) for each in listed}


def _conditions(service: Object, wanted: dict[str, Said]) -> list[Object]:
    before = {each["type"]: each for each in (service.get("status") or {}).get("conditions") or []}
    written = []
    for kind, (status, reason, message) in sorted(wanted.items()):
        known = before.get(kind) or {}
        since = known.get("lastTransitionTime") if known.get("status") == status else None
        condition: Object = {"type": kind, "status": status, "lastTransitionTime": since or now()}
        condition |= {"reason": reason} if reason else {}
        condition |= {"message": message} if message else {}
        if status == "False" and kind not in {"Ready", "PredictorReady", "IngressReady"}:
            condition["severity"] = "Info"
        written.append(condition)
    return written
