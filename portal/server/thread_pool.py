"""A thread pool that reuses the thread that finished last."""

import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Any

_Job = tuple[Future[Any], Callable[[], Any]]


class LifoThreadPool:
    """Runs jobs in the order of their arrival, on as few threads as possible.

    Each thread has its own database connection, which must plan every prepared statement, and plan it
    again after an ``ANALYZE``. ``ThreadPoolExecutor`` takes turns among all threads that it has started.
    """

    def __init__(self, size: int) -> None:
        self._threads = [ThreadPoolExecutor(1) for _ in range(size)]
        self._idle = list(self._threads)
        self._backlog: deque[_Job] = deque()
        self._lock = threading.Lock()

    def submit(self, function: Callable[..., Any], *args: Any) -> Future[Any]:
        """Run the function as soon as a thread is free."""
        future: Future[Any] = Future()
        with self._lock:
            self._backlog.append((future, partial(function, *args)))
            thread = self._idle.pop() if self._idle else None
        if thread:
            thread.submit(self._run_backlog, thread)
        return future

    def shutdown(self, *, wait: bool = True) -> None:
        """End the threads after the submitted jobs."""
        for thread in self._threads:
            thread.shutdown(wait=wait)

    def _run_backlog(self, thread: ThreadPoolExecutor) -> None:
        while True:
            with self._lock:
                if not self._backlog:
                    self._idle.append(thread)
                    return
                future, function = self._backlog.popleft()
            try:
                result = function()
            except BaseException as error:  # noqa: BLE001 -- the future's owner receives it
                future.set_exception(error)
            else:
                future.set_result(result)
