"""Create a freeze or a change window."""

from collections.abc import Mapping
from typing import Any

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.calendar.periods import (
    facts_of,
    fill_in,
    require_scope,
    scope_in_words,
    times_in_words,
)
from releases.calendar.turns import write_calendar
from releases.marking import mark_for_evaluation
from releases.models import Period


@transaction.atomic(durable=True)
def set_period(kind: str, *, by: User, **fields: Any) -> Period:
    """Create the freeze or change window and re-evaluate the affected change requests.

    Args:
        kind: a ``PeriodKind``.
        fields: ``name`` and ``reason``; the schedule (``starts_at``, default now; ``ends_at``,
            ``recurrence``, ``time_zone``); the scope (``projects``, ``tiers``, ``environments``,
            default all); and for a freeze, ``allows`` and ``under_way``.

    Raises:
        NotPermitted: without ``manage_calendar`` in each project, or ``manage_whole_calendar`` for
            all.
        InvalidInput: a field is invalid.
    """
    write_calendar()
    return enter_period(kind, fields, by=by)


def enter_period(kind: str, fields: Mapping[str, Any], *, by: User) -> Period:
    """Create it inside the caller's transaction, which must hold the calendar write lock."""
    require_scope([project.pk for project in fields.get("projects", ())], by)
    period = Period(kind=kind, created_by=by)
    fill_in(period, {**fields, "starts_at": fields.get("starts_at") or timezone.now()})
    period.save(force_insert=True)
    facts = facts_of(period)
    record(
        ReleaseEvent.PERIOD_SET,
        subject=period,
        by=by,
        private={"reason": period.reason},
        times=times_in_words(period),
        scope=scope_in_words(facts),
        after=facts,
    )
    mark_for_evaluation(period.concerned)
    return period
