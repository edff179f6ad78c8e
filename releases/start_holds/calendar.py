"""Calendar blockers: freezes, closed change windows and locks."""

from collections.abc import Iterator
from datetime import datetime

from releases.calendar.environment_calendar import LOCK, Calendar, Holding
from releases.models import PeriodKind
from releases.start_holds.hold import StartHold


def of_calendar(calendar: Calendar, at: datetime) -> Iterator[StartHold]:
    """Yield a blocker for each restriction that is active at that time."""
    for restriction in calendar.holding(at):
        yield StartHold(
            name=_NAMES[restriction.what],
            sentence=sentence_of(restriction, calendar.place) + _scope_note(restriction, calendar),
            until=restriction.until,
        )


def _scope_note(restriction: Holding, calendar: Calendar) -> str:
    """Explain why a change waits although a window of another scope may be open."""
    if restriction.what != PeriodKind.WINDOW or len(calendar.window_scopes) == 1:
        return ""
    names = " or ".join(window.name for window in calendar.window_scopes[restriction.pk])
    return f" Windows with different scopes must overlap: {names} must be open too."


def sentence_of(restriction: Holding, environment_name: str) -> str:
    """Describe a restriction. Times use the format that catalog.zones.with_own_times localizes."""
    until = f"{restriction.until:%Y-%m-%d %H:%M} UTC" if restriction.until else ""
    entry = restriction.entry
    if restriction.what == LOCK:
        end = f" until {until}" if until else " until it is unlocked"
        return f"{environment_name} is locked{end}: {entry.reason}"
    if restriction.what == PeriodKind.WINDOW:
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


_NAMES = {PeriodKind.FREEZE: "freeze", PeriodKind.WINDOW: "closed_window", LOCK: "lock"}
