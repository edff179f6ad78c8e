"""The open change requests and approvals of an account or token, to stop when it loses access."""

from functools import partial

from django.db.models import Q
from django.utils import timezone

from audit.recording.data_subjects import PersonalText
from audit.recording.record import record
from catalog.accounts.in_progress import (
    UnfinishedWorkItem,
    WorkInitiator,
    build_initiator_filter,
    get_ids_from_token_events,
)
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.changes.list_rows import get_change_request_url
from releases.changes.locking import lock_change_request
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import Approval, ChangeRequest
from releases.states import (
    ACTIVE_STATES,
    OPEN_STATES,
    STARTED_STATES,
    ChangeRequestState,
    ChangeRequestTransition,
)
from releases.workflow.transitions import apply_transition


def find_active_change_requests(cause: WorkInitiator) -> list[UnfinishedWorkItem]:
    """Return the unfinished change requests submitted by the account or token; one query."""
    rows = (
        ChangeRequest.objects.filter(
            build_initiator_filter(cause, stream="change-request/"),
            requested_by=cause.account,
            state__in=ACTIVE_STATES,
        )
        .select_related("release", "environment")
        .order_by("number")
    )
    return [_describe_request(row) for row in rows]


def find_token_approvals(cause: WorkInitiator) -> list[UnfinishedWorkItem]:
    """Return the approvals given with the token for changes that have not started.

    Approvals of a deactivated account are invalidated regardless, so they are not listed.
    """
    if cause.token is None or not cause.account.is_person:
        return []
    approval_ids = [
        pk
        for event in (ReleaseEvent.APPROVED, ReleaseEvent.ENDORSED, ReleaseEvent.RISKS_ACCEPTED)
        for pk in get_ids_from_token_events(cause.token, event, "data__approval")
    ]
    rows = (
        Approval.objects.filter(
            pk__in=approval_ids,
            voided_at=None,
            change_request__state__in=OPEN_STATES,
        )
        .select_related("change_request__release", "change_request__environment")
        .order_by("change_request")
    )
    return [_describe_approval(row) for row in rows]


def _describe_request(row: ChangeRequest) -> UnfinishedWorkItem:
    state = ChangeRequestState(row.state)
    when = ""
    if state == ChangeRequestState.SCHEDULED and row.not_before:
        when = f" for {row.not_before:%Y-%m-%d %H:%M} UTC"
    return UnfinishedWorkItem(
        name=row.label,
        what=f"{_describe_change(row)}: {state.label.lower()}{when}.",
        url=get_change_request_url(row.number),
        project_id=row.project_id,
        has_begun=row.state in STARTED_STATES,
        stop=partial(_withdraw, row.number),
    )


def _describe_approval(approval: Approval) -> UnfinishedWorkItem:
    row = approval.change_request
    return UnfinishedWorkItem(
        name=f"approval of {row.label}",
        what=f"{_describe_change(row)}: approved with this token.",
        url=get_change_request_url(row.number),
        project_id=row.project_id,
        has_begun=False,
        stop=partial(_invalidate_approval, approval.pk, row.number),
    )


def _describe_change(row: ChangeRequest) -> str:
    return f"Release {row.release.version} to {row.environment.name}"


def _withdraw(number: int, *, reason: str, by: User) -> bool:
    change_request = lock_change_request(number)
    if change_request.state not in OPEN_STATES:
        return False
    comment = f"Stopped because {reason}."
    apply_transition(
        change_request,
        ChangeRequestTransition.WITHDRAW,
        ReleaseEvent.WITHDRAWN,
        by=by,
        private={"comment": comment},
    )
    return True


def _invalidate_approval(approval_id: int, number: int, *, reason: str, by: User) -> bool:
    change_request = lock_change_request(number)
    approval = Approval.objects.select_related("person").get(pk=approval_id)
    if change_request.state not in OPEN_STATES or approval.voided_at is not None:
        return False
    approval.voided_at, approval.void_reason = timezone.now(), reason
    approval.save(update_fields=["voided_at", "void_reason"])
    record(
        ReleaseEvent.APPROVALS_VOIDED,
        subject=change_request,
        by=by,
        private={"people": PersonalText(approval.person_name, approval.person.pseudonym)},
        approvals=[approval.pk],
        what="the status of the API token used to approve",
    )
    mark_for_evaluation(Q(pk=number))
    return True
