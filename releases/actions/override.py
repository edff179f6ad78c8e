"""Override the freezes, change windows and lock that currently block one change request."""

from collections.abc import Collection

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require
from catalog.validation import check_reason
from releases.audit_events import ReleaseEvent
from releases.calendar.environment_calendar import LOCK, Holding, calendar_for
from releases.calendar.settable import set_by
from releases.clearance.tracking import refresh_clearance
from releases.duties.involvement import recorded_involvement
from releases.errors import NothingHolds, SelfApproval, StaleStatement
from releases.locking import lock_change_request
from releases.models import ChangeRequest, Override, PeriodKind
from releases.settling import settle
from releases.start_holds.calendar import of_calendar
from releases.states import CHECKED_AGAIN


@transaction.atomic(durable=True)
def override(
    number: int, *, reason: str, reviewed: Collection[str] | None = None, by: User
) -> ChangeRequest:
    """Override the restrictions that are active now, until each of them ends.

    Restrictions that start later still block the request. Gates and approvals still apply.

    Args:
        reviewed: the restrictions that the user was shown, as in ``ChangeRequest.held_by``.

    Raises:
        SelfApproval: the environment is protected and the user is involved in the change.
        StaleStatement: a restriction applies that is not among ``reviewed``.
        NotPermitted: without ``manage_calendar`` in every project that the freeze or change window
            covers.
        InvalidInput: the reason is missing.
        NothingHolds: no restriction blocks the request.
    """
    change_request = lock_change_request(number)
    require(Permission.MANAGE_CALENDAR, by, change_request.project)
    clean_reason = check_reason(
        reason, ask="Enter why the change cannot wait. The reason is shown to all approvers."
    )
    now = timezone.now()
    calendar = calendar_for(change_request, at=now)
    restrictions = [] if change_request.is_final else calendar.holding(now)
    if not restrictions:
        raise NothingHolds(
            f"There is nothing to override: no freeze, change window or lock blocks {change_request.label}."
        )
    if scope_error := set_by(by).why_not_through(calendar, restrictions):
        raise NotPermitted(scope_error)
    if own_change := why_not_own_override(change_request, by):
        raise SelfApproval(own_change)
    if reviewed is not None:
        current = (hold.sentence for hold in of_calendar(calendar, now))
        if unseen := [message for message in current if message not in reviewed]:
            raise StaleStatement(
                f"The restrictions changed since you reviewed them. {' '.join(unseen)} "
                "Review this, then override again."
            )
    holds = [
        {
            "what": restriction.what,
            "id": restriction.pk,
            "until": restriction.until.isoformat() if restriction.until else None,
        }
        for restriction in restrictions
    ]
    Override.objects.create(
        change_request=change_request, reason=clean_reason, given_by=by, holds=holds
    )
    record(
        ReleaseEvent.OVERRIDDEN,
        subject=change_request,
        by=by,
        private={"reason": clean_reason},
        what=" and ".join(_in_words(restriction) for restriction in restrictions),
        holds=holds,
    )
    if change_request.state in CHECKED_AGAIN:
        settle(change_request, by=by, why="a restriction was overridden")
    else:
        refresh_clearance(change_request)
    return change_request


def why_not_own_override(change_request: ChangeRequest, user: User) -> str:
    """Return why separation of duties forbids this user's override, or an empty string."""
    environment = change_request.environment
    if not environment.protected:
        return ""
    reason = recorded_involvement(change_request).reason(user.pk, timezone.now())
    return reason and (
        f"{environment.name} is protected, so you cannot override a restriction for your own "
        f"change: you {reason}. Ask someone else who manages the calendar."
    )


def _in_words(restriction: Holding) -> str:
    if restriction.what == LOCK:
        return "the environment lock"
    if restriction.what == PeriodKind.WINDOW:
        return "the closed change windows"
    return f"the freeze {restriction.entry.name}"
