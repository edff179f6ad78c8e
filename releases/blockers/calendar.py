"""Calendar blockers: freezes, closed change windows and locks."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime

from releases.blockers.base import StartBlocker
from releases.calendar.environment_calendar import (
    LOCK_ENTRY_KIND,
    ActiveRestriction,
    EnvironmentCalendar,
)
from releases.models import PeriodKind
from releases.reasons import Reason, Wait
from releases.reasons.params import ReasonParams


def find_calendar_blockers(calendar: EnvironmentCalendar, at: datetime) -> Iterator[StartBlocker]:
    """Yield a blocker for each restriction that is active at that time."""
    for restriction in calendar.get_restrictions(at):
        explain = (
            _explain_window if restriction.kind == PeriodKind.WINDOW else _explain_freeze_or_lock
        )
        # catalog.zones.localize_timestamps localizes this format.
        until = f"{restriction.until:%Y-%m-%d %H:%M} UTC" if restriction.until else ""
        yield StartBlocker(explain(restriction, calendar, until), restriction.until)


def _explain_freeze_or_lock(
    restriction: ActiveRestriction, calendar: EnvironmentCalendar, until: str
) -> Reason:
    entry, environment = restriction.entry, calendar.environment_name
    if restriction.kind == LOCK_ENTRY_KIND:
        reason = Wait.LOCKED(
            "{environment} is locked until {until}",
            environment=environment,
            until=until or "it is unlocked",
            quote=entry.reason,
            users_can_act=True,
        ).with_users({entry.locked_by_id: entry.name})
    else:
        reason = Wait.FREEZE(
            "The freeze {name} blocks {environment} until {until}",
            name=entry.name,
            environment=environment,
            until=until or "it is removed",
            quote=entry.reason,
        )
    return replace(reason, template=reason.template + ": {quote}", audit_text=f"{reason.message}.")


def _explain_window(
    restriction: ActiveRestriction, calendar: EnvironmentCalendar, until: str
) -> Reason:
    template = "{environment} accepts changes only during a change window" + (
        ". The next one opens on {until}."
        if until
        else ", and none is scheduled. Add one, or remove the change window {name}."
    )
    params: ReasonParams = {
        "environment": calendar.environment_name,
        "until": until,
        "name": restriction.entry.name,
    }
    if len(calendar.window_scopes) != 1:  # a window of another scope may be open
        template += " Windows with different scopes must overlap: {windows} must be open too."
        params["windows"] = " or ".join(row.name for row in calendar.window_scopes[restriction.pk])
    return Wait.CLOSED_WINDOW(template, **params)
