"""Change a freeze or a change window."""

from collections.abc import Mapping
from typing import Any

from django.db import transaction
from django.db.models import Q

from audit.record import record
from catalog.locking import locked
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.calendar.periods import facts_of, fill_in, require_scope
from releases.calendar.turns import write_calendar
from releases.errors import PeriodLifted
from releases.marking import mark_for_evaluation
from releases.models import Period


@transaction.atomic(durable=True)
def change_period(period: Period, *, by: User, **wanted: Any) -> Period:
    """Change what is named, as ``set_period`` takes it; what is not named stays.

    Raises:
        NotPermitted: without what it takes to set it, where it holds and where it is to hold.
        InvalidInput: a field does not fit.
        PeriodLifted: it was lifted.
    """
    write_calendar()
    period = locked(period)
    require_scope(period.project_ids, by)
    if "projects" in wanted:
        require_scope([each.pk for each in wanted["projects"]], by)
    if period.lifted_at is not None:
        raise PeriodLifted(f"The {period} was lifted. Set a new one.")
    edit_period(period, wanted, by=by)
    return period


def edit_period(period: Period, wanted: Mapping[str, Any], *, by: User) -> bool:
    """Apply the edit and return whether anything changed. The caller has locked and authorized."""
    before, concerned, reason = facts_of(period), period.concerned, period.reason
    fill_in(period, wanted)
    after = facts_of(period)
    changed = {name: [before[name], after[name]] for name in after if before[name] != after[name]}
    if not changed and reason == period.reason:
        return False
    period.save()
    record(
        ReleaseEvent.PERIOD_CHANGED,
        subject=period,
        by=by,
        private={"reason": period.reason} if reason != period.reason else None,
        what=_in_words(changed) or "why it is there",
        changed=changed,
    )
    mark_for_evaluation(concerned | period.concerned if concerned and period.concerned else Q())
    return True


def _in_words(changed: dict[str, list[Any]]) -> str:
    return ", ".join(
        f"{name.replace('_', ' ')} from {_said(before)} to {_said(after)}"
        for name, (before, after) in changed.items()
    )


def _said(value: Any) -> str:
    return (", ".join(value) if isinstance(value, list) else value) or "nothing"
