"""Deployment status conditions: Available, Progressing and ReplicaFailure."""

from datetime import UTC, datetime, timedelta
from typing import Any

from devkit.sandbox_cluster.store import now

KubernetesObject = dict[str, Any]

COMPLETE = "NewReplicaSetAvailable"
TIMED_OUT_REASON = "ProgressDeadlineExceeded"


def find_condition(conditions: list[KubernetesObject], kind: str) -> KubernetesObject | None:
    return next((condition for condition in conditions if condition["type"] == kind), None)


def set_condition(
    conditions: list[KubernetesObject], kind: str, status: str, reason: str, message: str
) -> None:
    """Set a condition. Its timestamps are kept if the status and reason are unchanged."""
    existing = find_condition(conditions, kind)
    if existing is not None and (existing["status"], existing["reason"]) == (status, reason):
        return
    _replace(conditions, kind, status, reason, message)


def refresh_condition(
    conditions: list[KubernetesObject], kind: str, status: str, reason: str, message: str
) -> None:
    """Set a condition and always update its ``lastUpdateTime``, to record progress."""
    _replace(conditions, kind, status, reason, message)


def _replace(
    conditions: list[KubernetesObject], kind: str, status: str, reason: str, message: str
) -> None:
    existing = find_condition(conditions, kind)
    timestamp = now()
    unchanged = existing is not None and existing["status"] == status
    since = existing["lastTransitionTime"] if existing is not None and unchanged else timestamp
    conditions[:] = [condition for condition in conditions if condition["type"] != kind]
    conditions.append(
        {
            "type": kind,
            "status": status,
            "lastUpdateTime": timestamp,
            "lastTransitionTime": since,
            "reason": reason,
            "message": message,
        }
    )


def update_available(conditions: list[KubernetesObject], *, available: bool) -> None:
    if available:
        message = "Deployment has minimum availability."
        set_condition(conditions, "Available", "True", "MinimumReplicasAvailable", message)
    else:
        message = "Deployment does not have minimum availability."
        set_condition(conditions, "Available", "False", "MinimumReplicasUnavailable", message)


def update_replica_failure(
    conditions: list[KubernetesObject], new: KubernetesObject | None
) -> None:
    """Copy the newest ReplicaSet's ReplicaFailure condition."""
    failure = find_condition(
        (new or {}).get("status", {}).get("conditions") or [], "ReplicaFailure"
    )
    conditions[:] = [condition for condition in conditions if condition["type"] != "ReplicaFailure"]
    if failure is not None:
        conditions.append(dict(failure))


def update_progressing(
    conditions: list[KubernetesObject],
    before: KubernetesObject,
    deployment: KubernetesObject,
    counts: KubernetesObject,
) -> None:
    """Set the Progressing condition as the real controller does: complete, progressing or timed out."""
    existing = find_condition(conditions, "Progressing")
    was_complete = existing is not None and existing["reason"] == COMPLETE
    if was_complete and counts["replicas"] == counts["updatedReplicas"]:
        return
    name = counts["newReplicaSet"]
    if is_complete(deployment, counts):
        message = f'ReplicaSet "{name}" has successfully progressed.'
        set_condition(conditions, "Progressing", "True", COMPLETE, message)
    elif _has_progressed(before, counts):
        message = f'ReplicaSet "{name}" is progressing.'
        refresh_condition(conditions, "Progressing", "True", "ReplicaSetUpdated", message)
    elif existing is not None and _is_past_deadline(
        existing, deployment["spec"]["progressDeadlineSeconds"]
    ):
        message = f'ReplicaSet "{name}" has timed out progressing.'
        set_condition(conditions, "Progressing", "False", TIMED_OUT_REASON, message)


def is_complete(deployment: KubernetesObject, counts: KubernetesObject) -> bool:
    desired = deployment["spec"]["replicas"]
    return all(
        counts[name] == desired for name in ("updatedReplicas", "replicas", "availableReplicas")
    )


def _has_progressed(before: KubernetesObject, counts: KubernetesObject) -> bool:
    def old(status: KubernetesObject) -> int:
        return int(status.get("replicas", 0)) - int(status.get("updatedReplicas", 0))

    counters = ("updatedReplicas", "readyReplicas", "availableReplicas")
    return old(counts) < old(before) or any(counts[name] > before.get(name, 0) for name in counters)


def _is_past_deadline(condition: KubernetesObject, seconds: int) -> bool:
    if condition["reason"] in {COMPLETE, TIMED_OUT_REASON}:
        return bool(condition["reason"] == TIMED_OUT_REASON)
    since = datetime.fromisoformat(condition["lastUpdateTime"])
    return since + timedelta(seconds=seconds) < datetime.now(UTC)
