"""Let a new model take over the traffic part by part, and then alone."""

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
from deployments.executors.port import DefiniteNo
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepVerb

ALONE = "Nothing is beside it: it serves all requests already."
_SINCE = "since"
"""In a step's record: from when on the new model has had its part, without a break."""
_WITHOUT = "without"
"""Since when the new model has been ready and has not had its part."""
_SEEN = "seen"
"""When a worker last confirmed that it had."""


def shift(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> None:
    """Give every new model its parts of the traffic; all of it only when every part has gone well.

    Raises:
        DefiniteNo: the cluster says that the model fails, or it took too long.
    """
    models = {each.name: each for each in placements if isinstance(each, ModelPlacement)}
    before = before_of(work)
    for verb, deed in ((StepVerb.SHIFT, _one_part), (StepVerb.PROMOTE, _promote)):
        for step in work.open(verb):
            model = models[step.workload]
            work.begin(step)
            if model.is_tried_beside(before[model.name]):
                deed(work, cluster, step, model, before[model.name])
            else:
                work.done(step, ALONE)


def _one_part(
    work: Work, cluster: ServingCluster, step: DeploymentStep, model: ModelPlacement, before: Before
) -> None:
    percent, marks = int(step.record["percent"]), marks_of(work.change_request)
    work.change_once(step, "shifted_at", lambda: model.shift(cluster, before, marks, percent))
    status = model.status(cluster, before, marks)
    gets = (model.gets(cluster, before, marks) or 0) if status.done else None
    _note_since_when(work, step, serves=gets == percent)
    if gets != percent or not _is_held(step, model):
        refuse_failed(work, model, status)
        _refuse_unsplit(work, step, gets=gets, percent=percent)
        work.suspend(
            step,
            status.reason if gets is None else _sentence(gets, percent, model.hold),
            at_most=_hold_remaining(step, model) if gets == percent else None,
        )
    work.done(
        step,
        f"The new model answered {percent} % of the requests for {_seconds(model.hold)}.",
        event=DeploymentEvent.SHIFTED,
        workload=str(model.workload),
        percent=percent,
    )


def _refuse_unsplit(work: Work, step: DeploymentStep, *, gets: int | None, percent: int) -> None:
    """Give up on a model that is ready and does not get its part.

    Args:
        gets: the part that it has; none while it is not ready.

    Raises:
        DefiniteNo: it has been so for longer than the cluster's patience.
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
        raise DefiniteNo(
            f"The new model is ready and gets {gets} % of the requests, not {percent} %: KServe does not "
            f"split them. {WAYS}"
        )


def _note_since_when(work: Work, step: DeploymentStep, *, serves: bool) -> None:
    """Remember when the part was reached, and forget it when the model falters: the hold begins anew.

    So it does after a time in which nobody watched, such as that between a worker that died and the next one,
    or one in which the cluster gave no answer: nobody can tell how the model served then.
    """
    since, lease = step.record.get(_SINCE), timedelta(seconds=settings.CARRY_OUT_LEASE_SECONDS)
    unwatched = _unwatched(step)
    now = timezone.now().isoformat()
    if not serves:
        if since is not None:
            work.remember(step, **{_SINCE: None})
    elif since is None or unwatched > lease:
        work.remember(step, **{_SINCE: now, _SEEN: now})
    else:
        work.remember(step, **{_SEEN: now})


def _unwatched(step: DeploymentStep) -> timedelta:
    """Return how long ago the last look was that somebody wrote down."""
    seen = step.record.get(_SEEN)
    return timezone.now() - datetime.fromisoformat(seen) if seen else timedelta.max


def _is_held(step: DeploymentStep, model: ModelPlacement) -> bool:
    """Return whether this part was held long enough, by whichever workers."""
    return _hold_remaining(step, model) <= timedelta(0)


def _hold_remaining(step: DeploymentStep, model: ModelPlacement) -> timedelta:
    return datetime.fromisoformat(step.record[_SINCE]) + model.hold - timezone.now()


def _sentence(gets: int, percent: int, hold: timedelta) -> str:
    if gets != percent:
        return f"The new model is ready; {gets} % of the requests go to it, and {percent} % shall."
    return f"{gets} % of the requests go to the new model, for {_seconds(hold)}."


def _seconds(hold: timedelta) -> str:
    return f"{int(hold.total_seconds())} seconds"


def _promote(
    work: Work, cluster: ServingCluster, step: DeploymentStep, model: ModelPlacement, before: Before
) -> None:
    marks = marks_of(work.change_request)
    work.change_once(step, "promoted_at", lambda: model.promote(cluster, before, marks))
    status = model.promotion_status(cluster, before, marks)
    require_rolled_out(work, step, model, status)
    work.done(
        step,
        status.reason,
        event=DeploymentEvent.PROMOTED,
        workload=str(model.workload),
        images=model.words,
    )
