"""Check whether a deployment may start now; the time-dependent part of ``releases.clearance``.

Gates and approvals are checked earlier (``releases.evaluation``). The environment's queue only
orders the requests that may start.
"""

from dataclasses import dataclass
from datetime import datetime
from functools import cached_property

from releases.calendar.environment_calendar import Calendar, calendar_for
from releases.models import ChangeRequest
from releases.start_holds import StartHold, holds_of
from releases.start_holds.calendar import of_calendar


@dataclass(frozen=True)
class MayBegin:
    """The blockers of a change request's start at one point in time."""

    holds: tuple[StartHold, ...]
    calendar: Calendar
    at: datetime

    @property
    def now(self) -> bool:
        """Whether nothing blocks the start."""
        return not self.holds

    @property
    def reasons(self) -> list[str]:
        """A message for each current blocker, and for the calendar restrictions that follow them."""
        following = of_calendar(self.calendar, self._free_from) if self._free_from else ()
        return [blocker.sentence for blocker in (*self.holds, *following)]

    @cached_property
    def next_opening(self) -> datetime | None:
        """The earliest start; None if it may start now or the time is unknown."""
        return self.calendar.opening(self._free_from) if self._free_from else None

    @cached_property
    def _free_from(self) -> datetime | None:
        """When all current blockers have ended, if known."""
        ends = [blocker.until for blocker in self.holds if blocker.until is not None]
        return max(ends) if ends and len(ends) == len(self.holds) else None

    @property
    def look_again_at(self) -> datetime | None:
        """When the result may change: the first blocker ends, a freeze starts or a change window closes."""
        if self.holds:
            times = [blocker.until for blocker in self.holds]
        else:
            entries = self.calendar.entries
            spans = (entry.at(self.at) or entry.after(self.at) for entry in entries)
            times = [span.starts if span.starts > self.at else span.ends for span in spans if span]
        return min((time for time in times if time is not None), default=None)


def may_begin(change_request: ChangeRequest, *, at: datetime) -> MayBegin:
    """Collect everything that blocks the start. Read-only."""
    calendar = calendar_for(change_request, at=at)
    return MayBegin((*holds_of(change_request, at), *of_calendar(calendar, at)), calendar, at)
