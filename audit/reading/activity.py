"""Lets a background loop poll less often while nothing happens."""

import math
import time
from dataclasses import dataclass
from typing import Final

from common.db.raw_sql import fetch_rows

_LATEST_EVENT_SQL: Final = "SELECT max(id) FROM audit_event"


class _LatestEvent:
    """The ID of the latest event, which the loops of one process share."""

    read_at = -math.inf
    id: int | None = None

    def get(self, max_age: float) -> int | None:
        if time.monotonic() - self.read_at >= max_age:
            [(self.id,)] = fetch_rows(_LATEST_EVENT_SQL, ())
            self.read_at = time.monotonic()
        return self.id


_latest_event: Final = _LatestEvent()


@dataclass
class ActivityMonitor:
    """Every action records an audit event, so new work rarely appears without one.

    Attributes:
        active_seconds: how long to poll at full rate after an event. Covers the time until it is
            sealed, and transactions that commit out of order.
        idle_seconds: the interval otherwise, for work that becomes due by time alone.
        reuse_seconds: how long a lookup of the latest event, by any loop, stays valid.
    """

    active_seconds: float = 10
    idle_seconds: float = 10
    reuse_seconds: float = 0.45
    _seen_event: int | None = -1
    _active_until: float = 0
    _next_poll_at: float = 0

    def is_active(self) -> bool:
        """Return whether an event was recorded recently. Runs at most one index lookup."""
        latest_event, now = _latest_event.get(self.reuse_seconds), time.monotonic()
        if latest_event != self._seen_event:
            self._seen_event, self._active_until = latest_event, now + self.active_seconds
        return now < self._active_until

    def should_poll(self) -> bool:
        """Return whether to look for work now."""
        if not self.is_active() and time.monotonic() < self._next_poll_at:
            return False
        self._next_poll_at = time.monotonic() + self.idle_seconds
        return True
