"""Canary steps: shift traffic to a new model gradually, then promote it."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from django.conf import settings
from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.applying import marks_of
from deployments.executors.kubernetes.models import WAYS, ModelPlacement
from deployments.executors.kubernetes.pace import patience
from deployments.executors.kubernetes.placement import Before, Placement
from deployments.executors.kubernetes.planning import before_of
from deployments.executors.kubernetes.rolling_out import refuse_failed, require_rolled_out
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepVerb

ALONE = "No canary was needed. The model already receives all traffic."
_SINCE = "since"
"""Step record key: since when the new model has continuously had its traffic share."""
_WITHOUT = "without"
"""Step record key: since when the new model has been ready without its traffic share."""
_SEEN = "seen"
"""Step record key: when a worker last confirmed the traffic share."""


def shift(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> None:
    """Run each model's canary steps, and promote the model only after all of them succeed.

    Raises:
        PermanentError: the model failed, or the deployment timed out.
    """
    models = {
        placement.name: placement
        for placement in placements
        if isinstance(placement, ModelPlacement)
    }
    before = before_of(work)
    for verb, run_step in ((StepVerb.SHIFT, _one_part), (StepVerb.PROMOTE, _promote)):
        for step in work.open(verb):
            model = models[step.workload]
            work.begin(step)
            if model.is_tried_beside(before[model.name]):
                run_step(work, cluster, step, model, before[model.name])
            else:
                work.done(step, ALONE)


def _one_part(
    work: Work, cluster: ServingCluster, step: DeploymentStep, model: ModelPlacement, before: Before
) -> None:
    percent, annotations = int(step.record["percent"]), marks_of(work.change_request)
    work.change_once(step, "shifted_at", lambda: model.shift(cluster, before, annotations, percent))
    status = model.status(cluster, before, annotations)
    actual_percent = (model.gets(cluster, before, annotations) or 0) if status.done else None
    _note_since_when(work, step, serves=actual_percent == percent)
    if actual_percent != percent or not _is_held(step, model):
        refuse_failed(work, model, status)
        _refuse_unsplit(work, step, gets=actual_percent, percent=percent)
        work.suspend(
            step,
            status.reason
            if actual_percent is None
            else _sentence(actual_percent, percent, model.hold),
            at_most=_hold_remaining(step, model) if actual_percent == percent else None,
        )
    work.done(
        step,
        f"The new model served {percent}% of the traffic for {_seconds(model.hold)}.",
        event=DeploymentEvent.SHIFTED,
        workload=str(model.workload),
        percent=percent,
    )


def _refuse_unsplit(work: Work, step: DeploymentStep, *, gets: int | None, percent: int) -> None:
    """Fail if the model is ready but does not receive its traffic share.

    Args:
        actual_percent: the model's actual percentage, or None while it is not ready.

    Raises:
        PermanentError: the mismatch has lasted longer than the grace period.
    """
    if gets is None or gets == percent:
        if step.record.get(_WITHOUT):
            work.remember(step, **{_WITHOUT: None})
        return
    now = timezone.now()
    since = step.record.get(_WITHOUT)
    if since is None:
        work.remember(step, **{_WITHOUT: now.isoformat()})
    elif now > datetime.fromisoformat(since) + patience():
        raise PermanentError(
            f"The new model is ready but receives {gets}% of the traffic instead of {percent}%, "
            f"because KServe is not splitting it. {WAYS}"
        )


def _note_since_when(work: Work, step: DeploymentStep, *, serves: bool) -> None:
    """Start the step's timer when the traffic share is reached, and reset it when the share is lost.

    The timer also restarts after a gap in polling, such as a worker crash or a cluster outage,
    because the model's health during the gap is unknown.
    """
    since, lease = step.record.get(_SINCE), timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS)
    gap = _unwatched(step)
    now = timezone.now().isoformat()
    if not serves:
        if since is not None:
            work.remember(step, **{_SINCE: None})
    elif since is None or gap > lease:
        work.remember(step, **{_SINCE: now, _SEEN: now})
    else:
        work.remember(step, **{_SEEN: now})


def _unwatched(step: DeploymentStep) -> timedelta:
    """Return the time since the last recorded poll."""
    last_poll = step.record.get(_SEEN)
    return timezone.now() - datetime.fromisoformat(last_poll) if last_poll else timedelta.max


def _is_held(step: DeploymentStep, model: ModelPlacement) -> bool:
    """Return whether the traffic share has been held for long enough."""
    return _hold_remaining(step, model) <= timedelta(0)


def _hold_remaining(step: DeploymentStep, model: ModelPlacement) -> timedelta:
    return datetime.fromisoformat(step.record[_SINCE]) + model.hold - timezone.now()


def _sentence(actual_percent: int, percent: int, hold: timedelta) -> str:
    if actual_percent != percent:
        return (
            f"The new model is ready and receives {actual_percent}% of the traffic. Waiting for "
            f"{percent}%."
        )
    return f"Routing {actual_percent}% of the traffic to the new model for {_seconds(hold)}."


def _seconds(hold: timedelta) -> str:
    return f"{int(hold.total_seconds())} seconds"


def _promote(
    work: Work, cluster: ServingCluster, step: DeploymentStep, model: ModelPlacement, before: Before
) -> None:
    annotations = marks_of(work.change_request)
    work.change_once(step, "promoted_at", lambda: model.promote(cluster, before, annotations))
    status = model.promotion_status(cluster, before, annotations)
    require_rolled_out(work, step, model, status)
    work.done(
        step,
        status.reason,
        event=DeploymentEvent.PROMOTED,
        workload=str(model.workload),
        images=model.words,
    )
