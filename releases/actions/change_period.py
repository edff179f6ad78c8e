"""Edit a freeze or a change window."""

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
def change_period(period: Period, *, by: User, **fields: Any) -> Period:
    """Update the given fields, which are the same as for ``create_period``.

    Raises:
        NotPermitted: the user may not manage the calendar for both the old and the new scope.
        InvalidInput: a field is invalid.
        PeriodLifted: the freeze or change window was removed.
    """
    write_calendar()
    period = locked(period)
    require_scope(period.project_ids, by)
    if "projects" in fields:
        require_scope([project.pk for project in fields["projects"]], by)
    if period.lifted_at is not None:
        raise PeriodLifted(f"Cannot edit the {period} because it was removed. Create a new one.")
    edit_period(period, fields, by=by)
    return period


def edit_period(period: Period, fields: Mapping[str, Any], *, by: User) -> bool:
    """Apply the edit and return whether anything changed. The caller has locked and authorized."""
    before, affected, reason = facts_of(period), period.concerned, period.reason
    fill_in(period, fields)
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
        what=_in_words(changed) or "the reason",
        changed=changed,
    )
    mark_for_evaluation(affected | period.concerned if affected and period.concerned else Q())
    return True


def _in_words(changed: dict[str, list[Any]]) -> str:
    return ", ".join(
        f"{name.replace('_', ' ')} from {_said(before)} to {_said(after)}"
        for name, (before, after) in changed.items()
    )


def _said(value: Any) -> str:
    return (", ".join(value) if isinstance(value, list) else value) or "nothing"
