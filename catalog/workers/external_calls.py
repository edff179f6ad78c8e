"""Keep slow external systems from occupying worker processes (docs/adr/0009).

A task that calls an external system runs its job in a thread and waits briefly. If the job takes
longer, the task returns and the job continues in the background. This is safe because the job's
state is in the database: if the process dies, the lease expires and a sweep restarts the job.
"""

import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextvars import copy_context
from datetime import timedelta
from typing import Any, Final, NamedTuple

import structlog
from celery import current_task
from celery.signals import worker_process_shutdown
from django.core.cache import cache
from django.db import close_old_connections, connections
from django.utils import timezone

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.workers.enqueue import enqueue_task_at

FOREGROUND_WAIT_SECONDS: Final = 0.5
MAX_BACKGROUND_JOBS: Final = 8
"""Per worker process. Each holds a database connection; further jobs occupy the process."""
MAX_LONG_JOBS: Final = 8
"""Per worker process, in addition. Further long jobs are postponed, so they never occupy the process."""
MAX_BACKGROUND_JOBS_PER_ENDPOINT: Final = 2
"""Per worker process. Further tasks for that endpoint are postponed."""
POSTPONE_DELAY_SECONDS: Final = 1
SHUTDOWN_TIMEOUT_SECONDS: Final = 5

log = structlog.get_logger(__name__)


class _Call(NamedTuple):
    endpoint: str
    is_long: bool


class _Jobs(threading.local):
    """The threads of one worker process."""

    def __init__(self) -> None:
        self.foreground = ThreadPoolExecutor(1)
        """Reused, with its database connection, until one of its jobs moves to the background."""
        self.running: dict[Future[None], _Call] = {}


_jobs: Final = _Jobs()


def run_external_call(
    endpoint: str, job: Callable[[int], object], key: int, *, is_long: bool = False
) -> None:
    """Run ``job(key)`` for the current Celery task without waiting long for it.

    Args:
        endpoint: identifies the outside system that the job calls.
        job: idempotent, or resumable under a lease. Each of its outside calls must have a timeout.
        key: the task's only argument.
        is_long: whether the job can take minutes although the system responds.
    """
    request = current_task.request
    origin = RequestOrigin("worker", request_id=request.id or "")

    def run() -> None:
        with use_request_origin(origin):
            job(key)

    _jobs.running = {future: call for future, call in _jobs.running.items() if not future.done()}
    busy = [call.endpoint for call in _jobs.running.values() if call.is_long == is_long]
    is_full = len(busy) >= (MAX_LONG_JOBS if is_long else MAX_BACKGROUND_JOBS)
    if busy.count(endpoint) >= MAX_BACKGROUND_JOBS_PER_ENDPOINT or (is_long and is_full):
        postpone_task(current_task.name, key)
    elif request.called_directly or is_full:
        run()
    else:
        _run_in_thread(run, _Call(endpoint, is_long))


def _run_in_thread(run: Callable[[], None], call: _Call) -> None:
    thread = _jobs.foreground
    thread.submit(close_old_connections)
    future = thread.submit(copy_context().run, run)
    _jobs.running[future] = call
    if wait([future], FOREGROUND_WAIT_SECONDS).done:
        future.result()
        return
    future.add_done_callback(_log_failure)
    thread.submit(connections.close_all)
    thread.shutdown(wait=False)
    _jobs.foreground = ThreadPoolExecutor(1)


def postpone_task(task: str, key: int) -> None:
    """Send the task again shortly. Sweeps send many copies of it, and only one keeps a timer."""
    if cache.add(f"postponed:{task}:{key}", 1, POSTPONE_DELAY_SECONDS):
        enqueue_task_at(task, key, timezone.now() + timedelta(seconds=POSTPONE_DELAY_SECONDS))


def _log_failure(future: Future[None]) -> None:
    if error := future.exception():
        log.error("background_job_failed", exc_info=error)


@worker_process_shutdown.connect
def wait_for_background_jobs(**_: Any) -> None:
    """Give running jobs time to release their leases before the process exits."""
    wait(_jobs.running, SHUTDOWN_TIMEOUT_SECONDS)
