"""Save a pack's build progress and renew the worker's lease."""

import time
from datetime import timedelta
from typing import Any, Final

from assurance.packs.models import Pack
from common.leases import Lease

BUILD_LEASE_DURATION: Final = timedelta(seconds=60)
_WRITE_INTERVAL_SECONDS: Final = 0.5
"""The minimum number of seconds between writes. Each write renews the lease."""


class BuildProgress:
    """Tracks the steps of one build. It writes outside the pack's snapshot transaction."""

    def __init__(self, pack: Pack) -> None:
        self._lease = Lease(pack, BUILD_LEASE_DURATION)
        self._steps: list[dict[str, Any]] = []
        self._written = 0.0

    def step(self, title: str, total: int) -> None:
        """Finish the current step and start the next one."""
        self._finish()
        self._steps.append({"title": title, "done": 0, "total": total})
        self._write()

    def at(self, done: int) -> None:
        """Update the number of completed items in the current step."""
        self._steps[-1]["done"] = done
        if time.monotonic() - self._written > _WRITE_INTERVAL_SECONDS:
            self._write()

    def end(self) -> None:
        """Finish the last step."""
        self._finish()
        self._write()

    def _finish(self) -> None:
        if self._steps:
            self._steps[-1]["done"] = self._steps[-1]["total"]

    def _write(self) -> None:
        self._lease.renew(steps=self._steps)
        self._written = time.monotonic()
