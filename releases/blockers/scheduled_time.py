"""Blocks a change request until the earliest start that its requester chose."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker


def _build_blockers(times: Sequence[datetime]) -> Iterator[StartBlocker]:
    for starts_at in times:
        yield StartBlocker(
            name="scheduled_time",
            message=f"Scheduled to start at {starts_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}.",
            until=starts_at,
        )


SCHEDULED_TIME_BLOCKER: Final = BlockerSource(
    sql="SELECT %(not_before)s::timestamptz WHERE %(not_before)s::timestamptz > %(at)s",
    build_blockers=_build_blockers,
)
