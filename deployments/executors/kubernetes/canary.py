"""Canary steps: shift traffic to a new model gradually, then promote it."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from django.conf import settings
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.apply_step import build_annotations
from deployments.executors.kubernetes.inference_service_deployer import (
    TRAFFIC_SPLIT_ADVICE,
    InferenceServiceDeployer,
)
from deployments.executors.kubernetes.plan_step import get_previous_states
from deployments.executors.kubernetes.rollout_step import raise_if_failed, require_rollout_complete
from deployments.executors.kubernetes.timeouts import get_start_grace_period
from deployments.executors.kubernetes.workload_deployer import PreviousState, WorkloadDeployer
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType

NO_CANARY_MESSAGE = "No canary was needed. The model already receives all traffic."
_HELD_SINCE_KEY = "since"
"""Step record key: since when the new model has continuously had its traffic share."""
_MISMATCH_SINCE_KEY = "without"
"""Step record key: since when the new model has been ready without its traffic share."""
_LAST_POLL_KEY = "seen"
"""Step record key: when a worker last confirmed the traffic share."""


def shift_traffic(
    work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]
) -> None:
    """Run each model's canary steps, and promote the model only after all of them succeed.

    Raises:
        PermanentError: the model failed, or the deployment timed out.
    """
    models = {
        placement.name: placement
        for placement in placements
        if isinstance(placement, InferenceServiceDeployer)
    }
    before = get_previous_states(work)
    for verb, run_step in ((StepType.SHIFT, _run_canary_step), (StepType.PROMOTE, _promote)):
        for step in work.open(verb):
            model = models[step.workload]
            work.begin(step)
            if model.uses_canary(before[model.name]):
                run_step(work, cluster, step, model, before[model.name])
            else:
                work.done(step, NO_CANARY_MESSAGE)


def _run_canary_step(
    work: Work,
    cluster: ServingCluster,
    step: DeploymentStep,
    model: InferenceServiceDeployer,
    before: PreviousState,
) -> None:
    percent, annotations = int(step.record["percent"]), build_annotations(work.change_request)
    work.change_once(step, "shifted_at", lambda: model.shift(cluster, before, annotations, percent))
    status = model.status(cluster, before, annotations)
    actual_percent = (
        (model.get_traffic_percent(cluster, before, annotations) or 0) if status.done else None
    )
    _update_hold_timer(work, step, has_share=actual_percent == percent)
    if actual_percent != percent or not _is_held(step, model):
        raise_if_failed(work, model, status)
        _check_traffic_split(work, step, actual_percent=actual_percent, percent=percent)
        work.suspend(
            step,
            status.reason
            if actual_percent is None
            else _format_progress(actual_percent, percent, model.hold),
            at_most=_hold_remaining(step, model) if actual_percent == percent else None,
        )
    work.done(
        step,
        f"The new model served {percent}% of the traffic for {_format_seconds(model.hold)}.",
        event=DeploymentEvent.SHIFTED,
        workload=str(model.workload),
        percent=percent,
    )


def _check_traffic_split(
    work: Work, step: DeploymentStep, *, actual_percent: int | None, percent: int
) -> None:
    """Fail if the model is ready but does not receive its traffic share.

    Args:
        actual_percent: the model's actual percentage, or None while it is not ready.

    Raises:
        PermanentError: the mismatch has lasted longer than the grace period.
    """
    if actual_percent is None or actual_percent == percent:
        if step.record.get(_MISMATCH_SINCE_KEY):
            work.remember(step, **{_MISMATCH_SINCE_KEY: None})
        return
    now = timezone.now()
    since = step.record.get(_MISMATCH_SINCE_KEY)
    if since is None:
        work.remember(step, **{_MISMATCH_SINCE_KEY: now.isoformat()})
    elif now > datetime.fromisoformat(since) + get_start_grace_period():
        raise PermanentError(
            f"The new model is ready but receives {actual_percent}% of the traffic instead of {percent}%, "
            f"because KServe is not splitting it. {TRAFFIC_SPLIT_ADVICE}"
        )


def _update_hold_timer(work: Work, step: DeploymentStep, *, has_share: bool) -> None:
    """Start the step's timer when the traffic share is reached, and reset it when the share is lost.

    The timer also restarts after a gap in polling, such as a worker crash or a cluster outage,
    because the model's health during the gap is unknown.
    """
    since, lease = (
        step.record.get(_HELD_SINCE_KEY),
        timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS),
    )
    gap = _time_since_last_poll(step)
    now = timezone.now().isoformat()
    if not has_share:
        if since is not None:
            work.remember(step, **{_HELD_SINCE_KEY: None})
    elif since is None or gap > lease:
        work.remember(step, **{_HELD_SINCE_KEY: now, _LAST_POLL_KEY: now})
    else:
        work.remember(step, **{_LAST_POLL_KEY: now})


def _time_since_last_poll(step: DeploymentStep) -> timedelta:
    last_poll = step.record.get(_LAST_POLL_KEY)
    return timezone.now() - datetime.fromisoformat(last_poll) if last_poll else timedelta.max


def _is_held(step: DeploymentStep, model: InferenceServiceDeployer) -> bool:
    """Return whether the traffic share has been held for long enough."""
    return _hold_remaining(step, model) <= timedelta(0)


def _hold_remaining(step: DeploymentStep, model: InferenceServiceDeployer) -> timedelta:
    return datetime.fromisoformat(step.record[_HELD_SINCE_KEY]) + model.hold - timezone.now()


def _format_progress(actual_percent: int, percent: int, hold: timedelta) -> str:
    if actual_percent != percent:
        return (
            f"The new model is ready and receives {actual_percent}% of the traffic. Waiting for "
            f"{percent}%."
        )
    return f"Routing {actual_percent}% of the traffic to the new model for {_format_seconds(hold)}."


def _format_seconds(hold: timedelta) -> str:
    return f"{int(hold.total_seconds())} seconds"


def _promote(
    work: Work,
    cluster: ServingCluster,
    step: DeploymentStep,
    model: InferenceServiceDeployer,
    before: PreviousState,
) -> None:
    annotations = build_annotations(work.change_request)
    work.change_once(step, "promoted_at", lambda: model.promote(cluster, before, annotations))
    status = model.promotion_status(cluster, before, annotations)
    require_rollout_complete(work, step, model, status)
    work.done(
        step,
        status.reason,
        event=DeploymentEvent.PROMOTED,
        workload=str(model.workload),
        images=model.description,
    )
