"""Find the queued requests on pipeline targets that need a run."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from django.db.models import Exists, OuterRef
from django.utils import timezone

from deployments.executors.pipeline.trigger import get_trigger
from deployments.models import Deployment, Dispatch
from releases.clearance.queue_order import RUN_WAITING_WINDOW
from releases.models import Approval, ChangeKind, ChangeRequest
from releases.states import PIPELINE_EXECUTOR

DISPATCH_TASK: Final = "deployments.dispatch"
START_DELAY: Final = timedelta(seconds=5)
"""The time in which a run that waits for the verdict learns of it, and says that it will deploy."""


def find_due_dispatches(**filters: int) -> Iterator[int]:
    """Yield the requests with a step to take; one query. An environment gets one run at a time."""
    now, occupied = timezone.now(), set()
    queued = (
        ChangeRequest.objects.queued()
        .filter(environment__target__executor=PIPELINE_EXECUTOR, imported__isnull=True, **filters)
        .exclude(environment__in=Deployment.objects.unfinished().values("environment"))
        .annotate(has_approvals=Exists(Approval.objects.filter(change_request=OuterRef("pk"))))
        .select_related("environment__target", "requested_by", "dispatch")
    )
    for request in queued:
        dispatch: Dispatch | None = getattr(request, "dispatch", None)
        if has_waiting_run(request):
            occupied.add(request.environment_id)
        if request.environment_id in occupied or (
            dispatch and dispatch.needs_person and not is_outdated(dispatch)
        ):
            continue
        if get_trigger(request.environment.target):
            occupied.add(request.environment_id)
        elif not vars(request)["has_approvals"] and _is_left_to_its_run(request):
            continue
        if request.state_since + START_DELAY <= now and (
            dispatch is None or dispatch.try_at <= now
        ):
            yield request.number


def has_waiting_run(request: ChangeRequest) -> bool:
    return bool(
        request.run_waiting_at and request.run_waiting_at + RUN_WAITING_WINDOW > timezone.now()
    )


def is_outdated(dispatch: Dispatch) -> bool:
    """Return whether the request has left the queue in the meantime, or its target has changed."""
    request = dispatch.change_request
    return (
        request.state_since > dispatch.began_at
        or request.environment.target.revision != dispatch.target_revision
    )


def _is_left_to_its_run(request: ChangeRequest) -> bool:
    """A run that has just requested a promotion usually deploys it in its next job."""
    if request.kind != ChangeKind.PROMOTION or request.requested_by.is_person:
        return False
    return request.report_only or request.requested_at + RUN_WAITING_WINDOW > timezone.now()
