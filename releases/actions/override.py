"""Let exactly one change request through what the calendar holds against it now."""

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
    """Let it through the freezes, the closed windows and the lock of this moment, until each ends.

    What begins later holds it again. Gates and signatures are asked as ever.

    Args:
        reviewed: the restrictions that the user was shown, as in ``ChangeRequest.held_by``.

    Raises:
        SelfApproval: the environment is protected and the user is involved in the change.
        StaleStatement: a restriction applies that is not among ``reviewed``.
        NotPermitted: without ``manage_calendar`` in the project, and in every other one that is held by the
            same freeze or change window.
        InvalidInput: there is no reason.
        NothingHolds: the calendar has nothing against it.
    """
    change_request = lock_change_request(number)
    require(Permission.MANAGE_CALENDAR, by, change_request.project)
    why = check_reason(reason, ask="Say why it cannot wait: everybody who signed reads it.")
    now = timezone.now()
    calendar = calendar_for(change_request, at=now)
    holding = [] if change_request.is_final else calendar.holding(now)
    if not holding:
        raise NothingHolds(f"No freeze, change window or lock holds {change_request.label} now.")
    if wider := set_by(by).why_not_through(calendar, holding):
        raise NotPermitted(wider)
    if own_change := why_not_own_override(change_request, by):
        raise SelfApproval(own_change)
    if reviewed is not None:
        current = (hold.sentence for hold in of_calendar(calendar, now))
        if unseen := [sentence for sentence in current if sentence not in reviewed]:
            raise StaleStatement(
                f"The restrictions changed since you reviewed them. {' '.join(unseen)} "
                "Review this, then override again."
            )
    holds = [
        {
            "what": each.what,
            "id": each.pk,
            "until": each.until.isoformat() if each.until else None,
        }
        for each in holding
    ]
    Override.objects.create(change_request=change_request, reason=why, given_by=by, holds=holds)
    record(
        ReleaseEvent.OVERRIDDEN,
        subject=change_request,
        by=by,
        private={"reason": why},
        what=" and ".join(_in_words(each) for each in holding),
        holds=holds,
    )
    if change_request.state in CHECKED_AGAIN:
        settle(change_request, by=by, why="it was let through what held it")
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
        f"{environment.name} is protected, so nobody overrides a restriction for their own change: "
        f"you {reason}. Ask someone else who manages the calendar."
    )


def _in_words(holding: Holding) -> str:
    if holding.what == LOCK:
        return "the lock of the environment"
    if holding.what == PeriodKind.WINDOW:
        return "the closed change windows"
    return f"the freeze {holding.entry.name}"
