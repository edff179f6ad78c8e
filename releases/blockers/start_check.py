"""Check whether a deployment may start now; the time-dependent part of ``releases.clearance``.

Gates and approvals are checked earlier (``releases.evaluation.evaluator``). The environment's queue only
orders the requests that may start.
"""

from dataclasses import dataclass
from datetime import datetime
from functools import cached_property

from releases.blockers import StartBlocker, find_start_blockers
from releases.blockers.calendar import find_calendar_blockers
from releases.calendar.environment_calendar import EnvironmentCalendar, load_request_calendar
from releases.models import ChangeRequest
from releases.reasons import Reason


@dataclass(frozen=True)
class DeploymentStartCheck:
    """The blockers of a change request's start at one point in time."""

    holds: tuple[StartBlocker, ...]
    calendar: EnvironmentCalendar
    at: datetime

    @property
    def now(self) -> bool:
        """Whether nothing blocks the start."""
        return not self.holds

    @property
    def reasons(self) -> list[str]:
        """The released text of each of the ``waits``."""
        return [reason.text for reason in self.waits]

    @property
    def waits(self) -> list[Reason]:
        """The current blockers, and the calendar restrictions that follow them."""
        following = (
            find_calendar_blockers(self.calendar, self._unblocked_at) if self._unblocked_at else ()
        )
        return [blocker.reason for blocker in (*self.holds, *following)]

    @cached_property
    def next_opening(self) -> datetime | None:
        """The earliest start; None if it may start now or the time is unknown."""
        return self.calendar.find_next_opening(self._unblocked_at) if self._unblocked_at else None

    @cached_property
    def _unblocked_at(self) -> datetime | None:
        """When all current blockers have ended, if known."""
        ends = [blocker.until for blocker in self.holds if blocker.until is not None]
        return max(ends) if ends and len(ends) == len(self.holds) else None

    @property
    def next_check_at(self) -> datetime | None:
        """When the result may change: the first blocker ends, a freeze starts or a change window closes."""
        if self.holds:
            times = [blocker.until for blocker in self.holds]
        else:
            entries = self.calendar.entries
            spans = (entry.at(self.at) or entry.after(self.at) for entry in entries)
            times = [span.starts if span.starts > self.at else span.ends for span in spans if span]
        return min((time for time in times if time is not None), default=None)


def check_deployment_start(change_request: ChangeRequest, *, at: datetime) -> DeploymentStartCheck:
    """Collect everything that blocks the start. Read-only."""
    calendar = load_request_calendar(change_request, at=at)
    return DeploymentStartCheck(
        (*find_start_blockers(change_request, at), *find_calendar_blockers(calendar, at)),
        calendar,
        at,
    )
