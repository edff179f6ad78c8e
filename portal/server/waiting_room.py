"""The held requests of one web process, indexed by channel and by due time."""

import heapq
import itertools
import math
import time
from collections import OrderedDict, defaultdict
from collections.abc import Hashable
from typing import Final, NamedTuple

from common.long_polls.hold import Hold

POLL_SECONDS: Final = 5.0
"""The longest wait while the process receives no messages."""
MEMORY_SECONDS: Final = 60.0
"""How long a message is remembered. Longer than any long poll."""


class _Entry(NamedTuple):
    ticket: int
    channels: frozenset[str]


class WaitingRoom[KeyT: Hashable]:
    """Decides when each held request is due for another attempt. Not thread-safe."""

    def __init__(self) -> None:
        self._entries: dict[KeyT, _Entry] = {}
        self._by_channel: defaultdict[str, set[KeyT]] = defaultdict(set)
        self._timers: list[tuple[float, int, KeyT]] = []
        self._tickets = itertools.count()
        self._last_message_at: OrderedDict[str, float] = OrderedDict()
        self._subscribed_at: float | None = None

    def __len__(self) -> int:
        return len(self._entries)

    def add(self, key: KeyT, hold: Hold, *, attempted_at: float) -> bool:
        """Add the request, or return False if it may have missed a message since its attempt began."""
        times = [self._last_message_at.get(channel) for channel in hold.channels]
        if any(at is not None and at >= attempted_at for at in (*times, self._subscribed_at)):
            return False
        due_at = hold.due_at
        if self._subscribed_at is None:
            due_at = min(due_at, time.monotonic() + POLL_SECONDS)
        entry = self._entries[key] = _Entry(next(self._tickets), hold.channels)
        heapq.heappush(self._timers, (due_at, entry.ticket, key))
        for channel in hold.channels:
            self._by_channel[channel].add(key)
        return True

    def remove(self, key: KeyT) -> bool:
        """Remove the request, and return whether it was waiting."""
        entry = self._entries.pop(key, None)
        if entry is None:
            return False
        for channel in entry.channels:
            self._by_channel[channel].remove(key)
            if not self._by_channel[channel]:
                del self._by_channel[channel]
        return True

    def pop_woken(self, channel: str) -> list[KeyT]:
        """Note a message, and remove and return the requests that wait for it."""
        now = self._last_message_at[channel] = time.monotonic()
        self._last_message_at.move_to_end(channel)
        while next(iter(self._last_message_at.values())) < now - MEMORY_SECONDS:
            self._last_message_at.popitem(last=False)
        return [key for key in list(self._by_channel.get(channel, ())) if self.remove(key)]

    def pop_due(self) -> list[KeyT]:
        """Remove and return the requests whose time has come."""
        due, now = [], time.monotonic()
        while self._timers and self._timers[0][0] <= now:
            _, ticket, key = heapq.heappop(self._timers)
            if key in self._entries and self._entries[key].ticket == ticket:
                self.remove(key)
                due.append(key)
        return due

    def pop_all(self) -> list[KeyT]:
        """Remove and return all requests."""
        return [key for key in list(self._entries) if self.remove(key)]

    def set_subscribed(self, *, is_subscribed: bool) -> None:
        """Note that messages have started or stopped arriving."""
        self._subscribed_at = time.monotonic() if is_subscribed else None

    @property
    def is_subscribed(self) -> bool:
        """Whether messages are arriving."""
        return self._subscribed_at is not None

    @property
    def seconds_until_due(self) -> float:
        """How long ``pop_due`` is certain to return nothing."""
        return max(0.0, self._timers[0][0] - time.monotonic()) if self._timers else math.inf
