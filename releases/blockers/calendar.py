"""Calendar blockers: freezes, closed change windows and locks."""

from collections.abc import Iterator
from datetime import datetime

from releases.blockers.base import StartBlocker
from releases.calendar.environment_calendar import (
    LOCK_ENTRY_KIND,
    ActiveRestriction,
    EnvironmentCalendar,
)
from releases.models import PeriodKind


def find_calendar_blockers(calendar: EnvironmentCalendar, at: datetime) -> Iterator[StartBlocker]:
    """Yield a blocker for each restriction that is active at that time."""
    for restriction in calendar.get_restrictions(at):
        yield StartBlocker(
            name=_BLOCKER_NAMES[restriction.kind],
            message=describe_restriction(restriction, calendar.environment_name)
            + _scope_note(restriction, calendar),
            until=restriction.until,
        )


def _scope_note(restriction: ActiveRestriction, calendar: EnvironmentCalendar) -> str:
    """Explain why a change waits although a window of another scope may be open."""
    if restriction.kind != PeriodKind.WINDOW or len(calendar.window_scopes) == 1:
        return ""
    names = " or ".join(window.name for window in calendar.window_scopes[restriction.pk])
    return f" Windows with different scopes must overlap: {names} must be open too."


def describe_restriction(restriction: ActiveRestriction, environment_name: str) -> str:
    """Describe a restriction. Times use the format that catalog.zones.localize_timestamps localizes."""
    until = f"{restriction.until:%Y-%m-%d %H:%M} UTC" if restriction.until else ""
    entry = restriction.entry
    if restriction.kind == LOCK_ENTRY_KIND:
        end = f" until {until}" if until else " until it is unlocked"
        return f"{environment_name} is locked{end}: {entry.reason}"
    if restriction.kind == PeriodKind.WINDOW:
        if until:
            return (
                f"{environment_name} accepts changes only during a change window. The next one "
                f"opens on {until}."
            )
        return (
            f"{environment_name} accepts changes only during a change window, and none is "
            f"scheduled. Add one, or remove the change window {entry.name}."
        )
    end = f" until {until}" if until else " until it is removed"
    return f"The freeze {entry.name} blocks {environment_name}{end}: {entry.reason}"


_BLOCKER_NAMES = {
    PeriodKind.FREEZE: "freeze",
    PeriodKind.WINDOW: "closed_window",
    LOCK_ENTRY_KIND: "lock",
}
