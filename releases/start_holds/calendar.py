"""Freezes, closed change windows and locks: what the calendar has against a start."""

from collections.abc import Iterator
from datetime import datetime

from releases.calendar.environment_calendar import LOCK, Calendar, Holding
from releases.models import PeriodKind
from releases.start_holds.hold import StartHold


def of_calendar(calendar: Calendar, at: datetime) -> Iterator[StartHold]:
    """Hold it until each has ended."""
    for holding in calendar.holding(at):
        yield StartHold(
            name=_NAMES[holding.what],
            sentence=sentence_of(holding, calendar.place) + _scope_note(holding, calendar),
            until=holding.until,
        )


def _scope_note(holding: Holding, calendar: Calendar) -> str:
    """Explain why a change waits although a window of another scope may be open."""
    if holding.what != PeriodKind.WINDOW or len(calendar.window_scopes) == 1:
        return ""
    names = " or ".join(window.name for window in calendar.window_scopes[holding.pk])
    return f" Windows with different scopes must overlap: {names} must be open too."


def sentence_of(holding: Holding, place: str) -> str:
    """Return what people read who wait; a moment as in all sentences (catalog.zones.with_own_times)."""
    until = f"{holding.until:%Y-%m-%d %H:%M} UTC" if holding.until else ""
    entry = holding.entry
    if holding.what == LOCK:
        end = f" until {until}" if until else " until somebody unlocks it"
        return f"{place} is locked{end}: {entry.reason}"
    if holding.what == PeriodKind.WINDOW:
        if until:
            return (
                f"{place} is changed in its change windows only, and the next one opens on {until}."
            )
        return (
            f"{place} is changed in its change windows only, and none is to come. Set another one, or lift "
            f"the change window {entry.name}."
        )
    end = f" until {until}" if until else " until it is lifted"
    return f"The freeze {entry.name} holds {place}{end}: {entry.reason}"


_NAMES = {PeriodKind.FREEZE: "freeze", PeriodKind.WINDOW: "closed_window", LOCK: "lock"}
