"""The projects, tier and period that a report covers."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from typing import Any, Final

from assurance.change_facts.staleness import find_stale_changes
from assurance.dora_metrics import facts
from assurance.rules.environment_filter import build_request_had_tier_sql

MAX_DAILY_BUCKETS: Final = 45
MAX_WEEKLY_BUCKETS: Final = 60
EARLIEST_START: Final = datetime(1, 1, 3, tzinfo=UTC)
"""The earliest time that every time zone can represent."""


def build_scope_sql(number: str, at: str) -> str:
    """Return the condition that a request to the environment ``en`` is in the projects and the tier."""
    had_tier = build_request_had_tier_sql("%(tier)s", number, at)
    return f"en.project_id = ANY(%(projects)s::bigint[]) AND (%(tier)s::text IS NULL OR {had_tier})"


@dataclass(frozen=True)
class ReportScope:
    """The records that a report covers.

    Attributes:
        projects: The IDs of projects that the user can view.
        end: The end of the period, exclusive.
        tier: An environment tier, or None for all.
        future: When the future starts. It is left out of rates, trends and comparisons.
    """

    projects: Sequence[int]
    start: datetime
    end: datetime
    tier: str | None = None
    future: datetime | None = None

    @property
    def elapsed(self) -> timedelta:
        """The length of the period so far, or its whole length if it has not started."""
        end = min(self.end, self.future) if self.future and self.future > self.start else self.end
        return end - self.start

    @property
    def days(self) -> float:
        return self.elapsed / timedelta(days=1)

    @property
    def previous(self) -> ReportScope:
        """The period of the same length that ends where this one starts."""
        length = min(self.elapsed, max(self.start - EARLIEST_START, timedelta(0)))
        return replace(self, start=self.start - length, end=self.start)

    @property
    def bucket_days(self) -> int:
        """The length of a trend bucket: a day, or whole weeks for a long period."""
        if self.days <= MAX_DAILY_BUCKETS:
            return 1
        return 7 * math.ceil(self.days / 7 / MAX_WEEKLY_BUCKETS)

    @property
    def buckets(self) -> list[ReportScope]:
        """The trend buckets, oldest first. Only the oldest can be shorter than the others."""
        step = timedelta(days=self.bucket_days)
        count, end = math.ceil(self.elapsed / step), self.start + self.elapsed
        edges = [self.start, *(end - step * back for back in reversed(range(count)))]
        return [replace(self, start=edges[n], end=edges[n + 1]) for n in range(count)]

    @cached_property
    def parameters(self) -> dict[str, Any]:
        """The SQL parameters. ``changes`` are the requests whose facts are derived in the query."""
        return {
            "changes": find_stale_changes(list(self.projects), delivery=facts.VERSION),
            "projects": list(self.projects),
            "start": self.start,
            "end": self.end,
            "tier": self.tier,
        }
