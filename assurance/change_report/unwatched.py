"""The environments for which a change report can be incomplete."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from assurance.change_report.scope import Fetch, ReportScope, fetch_all
from assurance.rules.outside_changes import (
    BRIEF_GAP_MINUTES,
    REQUESTED_ENVIRONMENTS_SQL,
    UNWATCHED_SQL,
)

_SQL: Final = f"""
SELECT project, environment, min(since), max(until), count(*),
    ceil(extract(epoch FROM sum(until - since)))::bigint, bool_and(is_brief),
    (array_agg(reason ORDER BY until - since DESC))[1]
FROM ({UNWATCHED_SQL}) gaps
WHERE %(numbers)s::bigint[] IS NULL
    OR %(artifact)s::bigint IS NOT NULL AND environment_id IN ({REQUESTED_ENVIRONMENTS_SQL})
GROUP BY project, environment ORDER BY bool_and(is_brief), project, environment
"""


@dataclass(frozen=True, slots=True)
class UnwatchedEnvironment:
    """The gaps of one environment, from the start of the first to the end of the last.

    Attributes:
        is_brief: whether every gap has ended, and was too short to affect a control.
        reason: the cause of the longest gap.
    """

    project: str
    environment: str
    since: datetime
    until: datetime
    gaps: int
    seconds: int
    is_brief: bool
    reason: str

    @property
    def message(self) -> str:
        since, until = (f"{time:%Y-%m-%d %H:%M}" for time in (self.since, self.until))
        period = f"from {since} to {until} UTC"
        if self.gaps > 1:
            period = f"{self.gaps} times {period}, {-(-self.seconds // 60):,} min in total"
        brief = f" No gap reached {BRIEF_GAP_MINUTES} minutes." if self.is_brief else ""
        return f"Not watched {period}.{brief} {self.reason}"


def find_unwatched(scope: ReportScope, fetch: Fetch = fetch_all) -> list[UnwatchedEnvironment]:
    """Return the environments in which a change made outside Gatehouse could have gone unnoticed."""
    return [UnwatchedEnvironment(*row) for row in fetch(_SQL, scope.parameters)]
