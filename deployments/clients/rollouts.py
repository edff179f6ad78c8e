"""Compute a rollout's status like ``kubectl rollout status``, with the errors of its pods."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from deployments.clients.cluster import PodProblem, RolloutPhase, RolloutStatus
from deployments.clients.cluster_objects import get_condition, parse_timestamp

KubernetesObject = dict[str, Any]

PERMANENT_WAITING_REASONS = frozenset({"InvalidImageName", "ErrImageNeverPull"})
"""Waiting reasons that never resolve on their own."""
START_FAILURE_REASONS = frozenset(
    {
        "CrashLoopBackOff",
        "CreateContainerConfigError",
        "CreateContainerError",
        "ErrImagePull",
        "ImageInspectError",
        "ImagePullBackOff",
        "RunContainerError",
        *PERMANENT_WAITING_REASONS,
    }
)
_POD_SECURITY = "violates PodSecurity"
_CONTAINERS = ("initContainerStatuses", "containerStatuses")
_MAX_WARNINGS = 5


def get_deployment_status(live: KubernetesObject) -> RolloutStatus:
    metadata, spec, status = live["metadata"], live["spec"], live.get("status") or {}
    rollout = RolloutStatus(
        phase=RolloutPhase.PROGRESSING,
        reason="",
        desired=spec.get("replicas", 1),
        updated=status.get("updatedReplicas", 0),
        ready=status.get("readyReplicas", 0),
        available=status.get("availableReplicas", 0),
        total=status.get("replicas", 0),
        generation=metadata.get("generation", 0),
        observed_generation=status.get("observedGeneration", 0),
    )
    pending_reason = _get_pending_reason(rollout, paused=bool(spec.get("paused")))
    if pending_reason:
        return replace(rollout, reason=pending_reason)
    reason = f"{rollout.available} of {rollout.desired} pods run the new version."
    return replace(rollout, phase=RolloutPhase.DONE, reason=reason)


def _get_pending_reason(rollout: RolloutStatus, *, paused: bool) -> str:
    """Return what the rollout is waiting for, or an empty string if it is complete."""
    if rollout.observed_generation < rollout.generation:
        return "Waiting for the cluster to observe the new version."
    if paused and rollout.updated < rollout.desired:
        return "The rollout is paused. Resume it in the cluster to continue."
    if rollout.updated < rollout.desired:
        return f"{rollout.updated} of {rollout.desired} pods are updated."
    if rollout.total > rollout.updated:
        return f"{rollout.total - rollout.updated} old pods are pending termination."
    if rollout.available < rollout.updated:
        return f"{rollout.available} of {rollout.updated} new pods are available."
    return ""


def require_stable_pods(
    rollout: RolloutStatus,
    pods: Iterable[KubernetesObject],
    *,
    steady: timedelta,
    patience: timedelta,
    at: datetime,
) -> RolloutStatus:
    """Keep a rollout in progress until its pods have stayed ready for long enough.

    A container without a readiness probe is ready as soon as it starts. Without
    ``minReadySeconds``, its pod is then available (``IsPodAvailable`` in
    ``k8s.io/kubernetes/pkg/api/v1/pod/util.go``), however often it has crashed.
    """
    active_pods = [pod for pod in pods if "deletionTimestamp" not in pod["metadata"]]
    for pod in active_pods:
        name, previous_run = pod["metadata"]["name"], _previous_run_time(pod)
        needed = min(max(steady, previous_run + steady), max(steady, patience))
        since = _ready_since(pod)
        if since is None or since + needed > at:
            seconds = round(needed.total_seconds())
            message = f"Pod {name} is ready and must stay ready for {seconds} second{'s'[: seconds != 1]}."
            if previous_run:
                message += (
                    f" It previously exited after {round(previous_run.total_seconds())} seconds."
                )
            steady_in = since + needed - at if since else None
            return replace(
                rollout, phase=RolloutPhase.PROGRESSING, reason=message, steady_in=steady_in
            )
    return rollout


def _ready_since(pod: KubernetesObject) -> datetime | None:
    """Return when the pod became ready with its current containers, or None if it is not ready."""
    ready = get_condition(pod, "Ready")
    if ready.get("status") != "True":
        return None
    start_times = [
        ((container.get("state") or {}).get("running") or {}).get("startedAt")
        for container in (pod.get("status") or {}).get("containerStatuses") or []
    ]
    times = [parse_timestamp(value) for value in (ready.get("lastTransitionTime"), *start_times)]
    return max((time for time in times if time is not None), default=None)


def _previous_run_time(pod: KubernetesObject) -> timedelta:
    """Return the longest previous run time among the pod's restarted containers."""
    ended = [
        (state.get("lastState") or {}).get("terminated") or {}
        for state in (pod.get("status") or {}).get("containerStatuses") or []
    ]
    runs = [
        datetime.fromisoformat(state["finishedAt"]) - datetime.fromisoformat(state["startedAt"])
        for state in ended
        if state.get("startedAt") and state.get("finishedAt")
    ]
    return max(runs, default=timedelta(0))


def evaluate_pod_problems(
    rollout: RolloutStatus,
    live: KubernetesObject,
    problems: tuple[PodProblem, ...],
    *,
    at: datetime,
    patience: timedelta,
) -> RolloutStatus:
    """Decide from its new pods whether an incomplete rollout has failed, and add the reason."""
    if rollout.observed_generation < rollout.generation:
        return rollout
    rollout = replace(rollout, problems=problems)
    progressing = get_condition(live, "Progressing")
    if progressing.get("reason") == "ProgressDeadlineExceeded":
        detail = format_pod_problem(problems[0]) if problems else progressing.get("message", "")
        reason = f"The rollout exceeded its progress deadline (ProgressDeadlineExceeded). {detail}"
        return replace(rollout, phase=RolloutPhase.FAILED, reason=reason)
    failure = get_condition(live, "ReplicaFailure")
    if failure.get("status") == "True":
        return _evaluate_replica_failure(rollout, failure, at, patience)
    for problem in problems:
        if _is_fatal(problem, at, patience):
            return replace(rollout, phase=RolloutPhase.FAILED, reason=format_pod_problem(problem))
    if problems:
        return replace(rollout, reason=f"{rollout.reason} {format_pod_problem(problems[0])}")
    return rollout


def _evaluate_replica_failure(
    rollout: RolloutStatus, failure: KubernetesObject, at: datetime, patience: timedelta
) -> RolloutStatus:
    """Evaluate a rollout whose pods the cluster rejects.

    A quota error may clear when old pods terminate. A Pod Security violation never clears.
    """
    message = failure.get("message", "")
    reason = f"The cluster rejected the pods: {message}"
    since = parse_timestamp(failure.get("lastTransitionTime"))
    is_late = since is not None and since + patience <= at
    has_failed = is_late or _POD_SECURITY in message
    return replace(
        rollout, phase=RolloutPhase.FAILED if has_failed else rollout.phase, reason=reason
    )


def _is_fatal(problem: PodProblem, at: datetime, patience: timedelta) -> bool:
    if problem.reason in PERMANENT_WAITING_REASONS:
        return True
    is_late = problem.since is not None and problem.since + patience <= at
    return problem.reason in START_FAILURE_REASONS and is_late


def get_pod_problems(pods: Iterable[KubernetesObject]) -> tuple[PodProblem, ...]:
    """Return the problems of the pods' containers, most severe first."""
    problems = [
        problem
        for pod in pods
        if "deletionTimestamp" not in pod["metadata"]
        for problem in _pod_problems(pod)
    ]
    return tuple(sorted(problems, key=lambda problem: problem.reason not in START_FAILURE_REASONS))


def _pod_problems(pod: KubernetesObject) -> Iterable[PodProblem]:
    name, since = pod["metadata"]["name"], parse_timestamp(pod["metadata"].get("creationTimestamp"))
    scheduled = get_condition(pod, "PodScheduled")
    if scheduled.get("status") == "False":
        reason, message = scheduled.get("reason", ""), scheduled.get("message", "")
        yield PodProblem(name, "", reason or "Unschedulable", message, since=since)
    for kind in _CONTAINERS:
        for container in (pod.get("status") or {}).get(kind) or []:
            problem = _container_problem(name, container)
            if problem is not None:
                yield replace(problem, since=since)


def _container_problem(pod: str, container: KubernetesObject) -> PodProblem | None:
    state = container.get("state") or {}
    waiting = state.get("waiting") or {}
    ended = state.get("terminated") or (container.get("lastState") or {}).get("terminated") or {}
    restarts = container.get("restartCount", 0)
    reason = waiting.get("reason", "")
    message = ended.get("message") or waiting.get("message", "")
    exit_code = ended.get("exitCode")
    if reason in {"", "ContainerCreating", "PodInitializing"}:
        if not exit_code or container.get("ready"):
            return None
        reason, message = ended.get("reason") or "Error", ended.get("message", "")
    return PodProblem(pod, container["name"], reason, message, exit_code, restarts)


def format_pod_problem(problem: PodProblem) -> str:
    """Format a pod problem as a user-facing message."""
    if not problem.container:
        return f"Pod {problem.pod} cannot be scheduled: {problem.message or problem.reason}."
    message = f"Container {problem.container} of pod {problem.pod} is not running: {problem.reason}"
    if problem.exit_code is not None:
        message += f", exit code {problem.exit_code}"
        if problem.restarts:
            message += f", restarted {problem.restarts} times"
    if problem.message:
        message += f" ({problem.message.rstrip('.')})"
    return message + "."


def get_warning_events(
    events: Iterable[KubernetesObject], objects: Iterable[KubernetesObject]
) -> tuple[str, ...]:
    """Return the latest distinct warning events for the objects, newest first."""
    uids = {obj["metadata"]["uid"] for obj in objects}
    own_events = [event for event in events if event["involvedObject"].get("uid") in uids]
    own_events.sort(key=_event_time, reverse=True)
    messages = [f"{event.get('reason', '')}: {event.get('message', '')}" for event in own_events]
    return tuple(dict.fromkeys(messages))[:_MAX_WARNINGS]


def _event_time(event: KubernetesObject) -> str:
    series = event.get("series") or {}
    timestamps = (
        series.get("lastObservedTime"),
        event.get("lastTimestamp"),
        event.get("eventTime"),
        event["metadata"].get("creationTimestamp"),
    )
    return next((str(timestamp) for timestamp in timestamps if timestamp), "")
