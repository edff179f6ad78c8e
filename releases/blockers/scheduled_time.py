"""Blocks a change request until the earliest start that its requester chose."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait


def _build_blockers(times: Sequence[datetime]) -> Iterator[StartBlocker]:
    for starts_at in times:
        time = f"{starts_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
        yield StartBlocker(
            Wait.SCHEDULED_TIME("Scheduled to start at {until}.", until=time), starts_at
        )


SCHEDULED_TIME_BLOCKER: Final = BlockerSource(
    sql="SELECT %(not_before)s::timestamptz WHERE %(not_before)s::timestamptz > %(at)s",
    build_blockers=_build_blockers,
)
