"""How far the rollout of a model is: its Deployment, its pods and KServe's own status together tell.

``Ready`` alone says little: it stays true while an update fails, and the service's own
``observedGeneration`` is its child's. So a rollout is done when the child Deployment carries what was
applied, has replaced all of its pods, and the model's own status says that it is loaded. A canary of the
Standard mode has no such status: ``reconcileCanaryDeployments`` (KServe 0.20, predictor.go) writes a
``CanaryStatus`` without it, so that its pods alone tell.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from deployments.clients import inference, rollouts
from deployments.clients.cluster import (
    FIELD_MANAGER,
    PodProblem,
    RolloutPhase,
    RolloutStatus,
)
from deployments.clients.cluster_objects import condition, moment
from deployments.clients.serving import Predictor, ServingMode

Object = dict[str, Any]

LOADED = "UpToDate"
_REFUSED = frozenset({"BlockedByFailedLoad", "InvalidSpec"})


@dataclass(frozen=True)
class Look:
    """Everything that one look at a predictor's rollout has seen."""

    live: Object
    child: Object | None
    """Its Deployment; none while KServe has not made it."""
    wanted: Predictor
    beside: bool
    """Whether it is a challenger beside another predictor."""
    problems: tuple[PodProblem, ...]
    at: datetime
    patience: timedelta
    refusals: tuple[str, ...] = ()
    """What KServe's controller said since the apply, where it cannot make the Deployment."""


def judge(look: Look) -> RolloutStatus:
    """Say how far it is: done, under way, or failed and why."""
    counted = rollouts.status_of(look.child) if look.child else _NOTHING
    seen = replace(counted, phase=RolloutPhase.PROGRESSING)
    failed = _failure(look)
    if failed:
        patient_until = applied_at(look.live) + look.patience
        phase = RolloutPhase.FAILED if look.at >= patient_until else RolloutPhase.PROGRESSING
        return replace(seen, phase=phase, reason=failed, problems=look.problems)
    if look.child is None or not carries(look.child, look.wanted):
        return _not_begun(seen, look)
    if not counted.done:
        return rollouts.with_reasons(
            seen, look.child, look.problems, at=look.at, patience=look.patience
        )
    waits_for = _waits_for(look)
    if waits_for:
        return replace(seen, reason=waits_for)
    reason = f"The model is loaded; {seen.available} of {seen.desired} pods serve it."
    return replace(seen, phase=RolloutPhase.DONE, reason=reason)


def _not_begun(seen: RolloutStatus, look: Look) -> RolloutStatus:
    if not look.refusals:
        return replace(seen, reason="KServe has not begun with the new model yet.")
    is_late = look.at >= applied_at(look.live) + look.patience
    phase = RolloutPhase.FAILED if is_late else RolloutPhase.PROGRESSING
    return replace(seen, phase=phase, reason=f"KServe cannot serve the model: {look.refusals[0]}.")


def refusals_of(events: Iterable[Object], since: datetime) -> tuple[str, ...]:
    """Return why the controller gave up, the latest first.

    Of a canary that cannot be made the status says nothing, nor of an address that nothing loads; each error
    of a reconciliation is an event (``InferenceServiceReconciler.Reconcile``).
    """
    messages = [
        (when, str(each.get("message") or "").strip().rstrip("."))
        for each in events
        if each.get("reason") == "InternalError"
        and (when := moment(each.get("lastTimestamp"))) is not None
        and when >= since
    ]
    return tuple(message for _, message in sorted(messages, reverse=True) if message)


_NOTHING = RolloutStatus(phase=RolloutPhase.PROGRESSING, reason="")


def carries(child: Object, wanted: Predictor) -> bool:
    """Return whether the pods that a Deployment wants are told to load this model, by this change."""
    template = child["spec"]["template"].get("metadata") or {}
    annotations = template.get("annotations") or {}
    marks = {**wanted.annotations, inference.SOURCE: wanted.storage_uri}
    return all(annotations.get(name) == value for name, value in marks.items())


def _failure(look: Look) -> str:
    """Return why the model is not loaded, in the cluster's words; empty if nothing says so.

    A refused spec never reaches the child; a failed load counts only once the child carries what was
    applied, or it would be the failure of what was there before.
    """
    status = _model_status(look)
    transition = status.get("transitionStatus")
    if transition not in _REFUSED:
        return ""
    if transition != "InvalidSpec" and (look.child is None or not carries(look.child, look.wanted)):
        return ""
    info = status.get("lastFailureInfo") or {}
    sentence = f"KServe cannot serve the model: {info.get('reason') or transition}"
    if info.get("exitCode"):
        sentence += f", exit code {info['exitCode']}"
    message = str(info.get("message") or "").strip().rstrip(".")
    return f"{sentence} ({message})." if message else f"{sentence}."


def _canary_status(live: Object, name: str) -> Object:
    listed = (live.get("status") or {}).get("canaryStatuses") or []
    return next((each for each in listed if each.get("name") == name), {})


def _is_canary(look: Look) -> bool:
    return look.beside and inference.mode_of(look.live) is ServingMode.STANDARD


def _model_status(look: Look) -> Object:
    """Return what is said of the model; the status of a service with a canary is about the other one."""
    found: Object = (look.live.get("status") or {}).get("modelStatus") or {}
    return {} if _is_canary(look) else found


def _waits_for(look: Look) -> str:
    """Say what the status still lacks although all pods are there."""
    if _is_canary(look):
        is_ready = _canary_status(look.live, look.wanted.name).get("ready")
        return "" if is_ready else "The canary is not ready yet."
    transition = _model_status(look).get("transitionStatus")
    if transition != LOADED:
        return f"KServe is loading the model ({transition or 'no status yet'})."
    if inference.mode_of(look.live) is ServingMode.KNATIVE:
        component = inference.component_of(look.live)
        if component.get("latestReadyRevision") != component.get("latestCreatedRevision"):
            return "The new revision is not ready yet."
    ready = condition(look.live, "Ready")
    if ready.get("status") != "True":
        why = ready.get("message") or ready.get("reason") or "no reason given"
        return f"The service is not ready: {why}."
    return ""


def applied_at(live: Object) -> datetime:
    """Return when our last apply that changed something was written, by the cluster's clock."""
    times = [
        moment(entry.get("time"))
        for entry in live["metadata"].get("managedFields") or []
        if entry.get("manager") == FIELD_MANAGER and entry.get("operation") == "Apply"
    ]
    written = [each for each in times if each is not None]
    return max(written, default=datetime.fromisoformat(live["metadata"]["creationTimestamp"]))
