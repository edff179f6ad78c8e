"""Remove a freeze or a change window. Change requests waiting for it continue."""

from functools import reduce
from operator import or_

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.locking import locked
from catalog.models import User
from catalog.validation import check_reason
from releases.audit_events import ReleaseEvent
from releases.calendar.periods import require_scope
from releases.calendar.turns import write_calendar
from releases.errors import PeriodLifted
from releases.marking import mark_for_evaluation
from releases.models import Period


@transaction.atomic(durable=True)
def lift_period(period: Period, *, reason: str, together: bool = False, by: User) -> Period:
    """Remove the freeze or change window, including all future occurrences.

    Args:
        together: also remove the others from the same import; either all are removed or none.

    Raises:
        NotPermitted: the user may not manage the calendar in its scope.
        InvalidInput: the reason is missing.
        PeriodLifted: it was already removed.
    """
    write_calendar()
    period = locked(period)
    others = Period.objects.taken_beside(period).order_by("pk") if together else ()
    periods = [period, *others]
    for removed in periods:
        require_scope(removed.project_ids, by)
    clean_reason = check_reason(reason, ask="Enter a reason for the removal.")
    if period.lifted_at is not None:
        raise PeriodLifted(f"The {period} was already removed.")
    now = timezone.now()
    for removed in periods:
        removed.lifted_at, removed.lifted_by, removed.why_lifted = now, by, clean_reason
        removed.save(update_fields=["lifted_at", "lifted_by", "why_lifted"])
        record(ReleaseEvent.PERIOD_LIFTED, subject=removed, by=by, private={"reason": clean_reason})
    mark_for_evaluation(reduce(or_, {removed.concerned for removed in periods}))
    return period
