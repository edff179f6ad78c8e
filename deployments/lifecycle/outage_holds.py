"""Hold a report-only promotion that could replace a newer build, which failed open during an outage."""

from datetime import timedelta
from enum import Enum
from typing import Final

from django.db.models import Max, Q
from django.utils import timezone

from audit.models import Event
from deployments.audit_events import DeploymentEvent
from deployments.models import Dispatch
from releases.audit_events import ReleaseEvent
from releases.clearance.pipeline_start import DispatchState
from releases.clearance.queue_order import RUN_WAITING_WINDOW
from releases.errors import OutdatedBuild
from releases.models import ChangeKind, ChangeRequest

MAX_DELAY: Final = timedelta(minutes=1)


class OutageHold(Enum):
    """Why a person must retry a request. The value is the message."""

    OVERDUE = (
        "The start is overdue. If a newer build was deployed while Gatehouse was down, "
        "withdraw this request."
    )
    UNREGISTERED = (
        "A version that has no release was deployed after this build. If it is newer, "
        "withdraw this request."
    )


def find_hold(request: ChangeRequest, dispatch: Dispatch | None) -> OutageHold | None:
    """Return None if a request that has a trigger may proceed."""
    if not _can_be_held(request):
        return None
    if _precedes_unregistered(request):
        return OutageHold.UNREGISTERED
    return OutageHold.OVERDUE if _is_overdue(request, dispatch) else None


def check_not_held(request: ChangeRequest) -> None:
    """Raise ``OutdatedBuild`` if a job with ``--no-downgrade`` must not deploy the locked request."""
    if not _can_be_held(request):
        return
    dispatch = Dispatch.objects.filter(pk=request.pk).exclude(state=DispatchState.MANUAL).first()
    advice = f"retry {request.label} on its page" if dispatch else "omit --no-downgrade"
    if _precedes_unregistered(request):
        raise OutdatedBuild(
            f"{request.environment.name} may run a newer version, which has no release. "
            f"To deploy release {request.release} anyway, {advice}."
        )
    if dispatch and (_is_held_as_overdue(dispatch) or _is_overdue(request, dispatch)):
        raise OutdatedBuild(f"{OutageHold.OVERDUE.value} Otherwise, {advice}.")


def _is_held_as_overdue(dispatch: Dispatch) -> bool:
    return dispatch.overdue_key == dispatch.key or _has_legacy_overdue_message(dispatch)


def _has_legacy_overdue_message(dispatch: Dispatch) -> bool:
    """0.6.0 stored only the message."""
    return dispatch.detail.startswith("The start is overdue. If a newer build")


def _can_be_held(request: ChangeRequest) -> bool:
    return request.is_report_only and request.kind == ChangeKind.PROMOTION


def _precedes_unregistered(request: ChangeRequest) -> bool:
    """Return whether a version without a release was deployed since the build was released or chosen.

    This reads the log, because the next snapshot clears ``Target.unregistered_at``.
    """
    unregistered = DeploymentEvent.REPORT_ONLY_UNREGISTERED
    choices: list[str] = [DeploymentEvent.PIPELINE_START_RETRIED]
    if request.requested_by.is_person:
        choices.append(ReleaseEvent.SUBMITTED)
    events = Event.objects.filter(
        Q(stream=request.environment.audit_stream, type=unregistered)
        | Q(stream=request.release.audit_stream, type=ReleaseEvent.SEALED)
        | Q(stream=request.audit_stream, type__in=choices)
    )
    return events.order_by("pk").values_list("type", flat=True).last() == unregistered


def _is_overdue(request: ChangeRequest, dispatch: Dispatch | None) -> bool:
    """Return whether no worker has started or followed the run in time, which suggests an outage."""
    if dispatch and dispatch.needs_person:
        return False
    had_its_turn = Q(dispatch__state=DispatchState.STARTING) | Q(dispatch__called_at__isnull=False)
    times = request.environment.change_requests.aggregate(
        finished=Max("deployments__finished_at"),
        tried=Max("dispatch__try_at", filter=had_its_turn),
        waited=Max("run_waiting_at"),
    )
    due = [request.state_since, times["finished"], times["tried"]]
    if dispatch and dispatch.state == DispatchState.STARTED and times["waited"]:
        due.append(times["waited"] + RUN_WAITING_WINDOW)  # no run is followed while one waits
    return bool(max(filter(None, due)) + MAX_DELAY < timezone.now())
