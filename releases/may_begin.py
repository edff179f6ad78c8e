"""May a change request begin now? The part of the clearance check (``releases.clearance``) about time.

It is about the moment. Gates and signatures decide before (``releases.evaluation``), and the queue of an
environment only puts those in order that may begin.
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
    """The answer."""

    holds: tuple[StartHold, ...]
    calendar: Calendar
    at: datetime

    @property
    def now(self) -> bool:
        """Whether nothing holds it."""
        return not self.holds

    @property
    def reasons(self) -> list[str]:
        """Why not, a sentence each; and what of the calendar holds it when that has ended."""
        then = of_calendar(self.calendar, self._free_from) if self._free_from else ()
        return [hold.sentence for hold in (*self.holds, *then)]

    @cached_property
    def next_opening(self) -> datetime | None:
        """When it may begin; None if it may now, or nobody knows when."""
        return self.calendar.opening(self._free_from) if self._free_from else None

    @cached_property
    def _free_from(self) -> datetime | None:
        """When all that holds it now has ended, if that is known."""
        ends = [hold.until for hold in self.holds if hold.until is not None]
        return max(ends) if ends and len(ends) == len(self.holds) else None

    @property
    def look_again_at(self) -> datetime | None:
        """When the result may change: the first hold ends, a freeze starts or a change window closes."""
        if self.holds:
            times = [hold.until for hold in self.holds]
        else:
            entries = self.calendar.entries
            spans = (entry.at(self.at) or entry.after(self.at) for entry in entries)
            times = [span.starts if span.starts > self.at else span.ends for span in spans if span]
        return min((time for time in times if time is not None), default=None)


def may_begin(change_request: ChangeRequest, *, at: datetime) -> MayBegin:
    """Ask everything that can hold a start; reading only."""
    calendar = calendar_for(change_request, at=at)
    return MayBegin((*holds_of(change_request, at), *of_calendar(calendar, at)), calendar, at)
