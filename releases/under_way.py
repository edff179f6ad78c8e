"""The open change requests and approvals of an account or token, to stop when it loses access."""

from functools import partial

from django.db.models import Q
from django.utils import timezone

from audit.personal import Personal
from audit.record import record
from catalog.models import User
from catalog.under_way import Cause, UnderWay, named_by, opened_by
from releases.audit_events import ReleaseEvent
from releases.locking import lock_change_request
from releases.marking import mark_for_evaluation
from releases.models import Approval, ApprovalDecision, ChangeRequest
from releases.progress import move
from releases.rows import address_of
from releases.states import BEGUN, OPEN, UNDER_WAY, ChangeRequestState, Verb


def change_requests_of(cause: Cause) -> list[UnderWay]:
    """Return the unfinished change requests submitted by the account or token; one query."""
    rows = (
        ChangeRequest.objects.filter(
            opened_by(cause, stream="change-request/"),
            requested_by=cause.account,
            state__in=UNDER_WAY,
        )
        .select_related("release", "environment")
        .order_by("number")
    )
    return [_request(row) for row in rows]


def signatures_of(cause: Cause) -> list[UnderWay]:
    """Return the approvals given with the token for changes that have not started; two queries.

    Approvals of a deactivated account are invalidated regardless, so they are not listed.
    """
    if cause.token is None or not cause.account.is_person:
        return []
    approval_ids = named_by(cause.token, ReleaseEvent.APPROVED, "data__approval")
    rows = (
        Approval.objects.filter(
            pk__in=approval_ids,
            voided_at=None,
            decision=ApprovalDecision.APPROVED,
            change_request__state__in=OPEN,
        )
        .select_related("change_request__release", "change_request__environment")
        .order_by("change_request")
    )
    return [_signature(row) for row in rows]


def _request(row: ChangeRequest) -> UnderWay:
    state = ChangeRequestState(row.state)
    when = ""
    if state == ChangeRequestState.SCHEDULED and row.not_before:
        when = f" for {row.not_before:%Y-%m-%d %H:%M} UTC"
    return UnderWay(
        name=row.label,
        what=f"{_aim(row)}: {state.label.lower()}{when}.",
        address=address_of(row.number),
        project_id=row.project_id,
        has_begun=row.state in BEGUN,
        stop=partial(_withdraw, row.number),
    )


def _signature(approval: Approval) -> UnderWay:
    row = approval.change_request
    return UnderWay(
        name=f"approval of {row.label}",
        what=f"{_aim(row)}: approved with this token.",
        address=address_of(row.number),
        project_id=row.project_id,
        has_begun=False,
        stop=partial(_void, approval.pk, row.number),
    )


def _aim(row: ChangeRequest) -> str:
    return f"Release {row.release.version} to {row.environment.name}"


def _withdraw(number: int, *, why: str, by: User) -> bool:
    change_request = lock_change_request(number)
    if change_request.state not in OPEN:
        return False
    comment = f"Stopped because {why}."
    move(change_request, Verb.WITHDRAW, ReleaseEvent.WITHDRAWN, by=by, private={"comment": comment})
    return True


def _void(approval_id: int, number: int, *, why: str, by: User) -> bool:
    change_request = lock_change_request(number)
    approval = Approval.objects.select_related("person").get(pk=approval_id)
    if change_request.state not in OPEN or approval.voided_at is not None:
        return False
    approval.voided_at, approval.void_reason = timezone.now(), why
    approval.save(update_fields=["voided_at", "void_reason"])
    record(
        ReleaseEvent.APPROVALS_VOIDED,
        subject=change_request,
        by=by,
        private={"people": Personal(approval.person_name, approval.person.pseudonym)},
        approvals=[approval.pk],
        what="the status of the API token used to approve",
    )
    mark_for_evaluation(Q(pk=number))
    return True
