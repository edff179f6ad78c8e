"""Blocks a change request until the earliest start that its requester chose."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final

from releases.start_holds.hold import Reason, StartHold


def _said(times: Sequence[datetime]) -> Iterator[StartHold]:
    for starts_at in times:
        yield StartHold(
            name="scheduled_time",
            sentence=f"Scheduled to start at {starts_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}.",
            until=starts_at,
        )


SCHEDULED_TIME: Final = Reason(
    found="SELECT %(not_before)s::timestamptz WHERE %(not_before)s::timestamptz > %(at)s",
    said=_said,
)
