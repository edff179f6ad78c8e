"""A process pool with bounded read-ahead."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from multiprocessing import get_context
from typing import Any


class Workers:
    """Runs tasks in a process pool, or in this process if a pool is unavailable or not needed."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._pool: Any = None
        self._ended = False

    def map(self, function: Callable[[Any], Any], tasks: Iterable[Any]) -> Iterator[Any]:
        """Yield results in task order, reading only a few tasks ahead."""
        if self._jobs > 1 and self._pool is None:
            with suppress(OSError, ImportError, ValueError):
                self._pool = get_context().Pool(self._jobs)
        if self._pool is None:
            yield from map(function, tasks)
            return
        ahead = threading.Semaphore(4 * self._jobs)
        for result in self._pool.imap(function, self._throttle(tasks, ahead)):
            ahead.release()
            yield result

    def _throttle(self, tasks: Iterable[Any], ahead: threading.Semaphore) -> Iterator[Any]:
        for task in tasks:
            while not ahead.acquire(timeout=0.1):
                if self._ended:
                    return
            yield task

    def close(self) -> None:
        """Terminate the worker processes."""
        self._ended = True
        if self._pool is not None:
            self._pool.terminate()
            self._pool.join()
