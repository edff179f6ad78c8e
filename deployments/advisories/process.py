"""Run the synchronization in a process of its own, under the worker's lease."""

import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from common.leases import LeaseLost
from deployments.advisories.lease import FeedLease
from deployments.advisories.models import Feed
from deployments.advisories.stale_marks import mark_all_stale
from deployments.advisories.sync import find_due_feeds

_CODE_ROOT: Final = Path(__file__).resolve().parents[2]
POLL_SECONDS: Final = 5
MAX_SECONDS: Final = 12 * 3600


def run_process(lease: FeedLease, command: Sequence[str]) -> None:
    """Wait for the command, and show its failure on the feeds that it did not finish.

    On a busy machine, the process can take longer than the lease to start or to finish a batch. The
    worker renews the lease meanwhile, because another worker would otherwise start a second process.
    """
    deadline = time.monotonic() + MAX_SECONDS
    with subprocess.Popen(command, cwd=_CODE_ROOT, stdin=subprocess.DEVNULL) as process:  # noqa: S603 -- the caller's fixed arguments
        while process.poll() is None:
            if time.monotonic() > deadline:
                process.kill()
            # The process releases the lease just before it ends.
            with suppress(LeaseLost):
                lease.renew()
            with suppress(subprocess.TimeoutExpired):
                process.wait(POLL_SECONDS)
    if process.returncode:
        _record_failure(lease, process.returncode)


def _record_failure(lease: FeedLease, status: int) -> None:
    unfinished = find_due_feeds() | Feed.objects.filter(is_used=True, failures__gt=0, error="")
    with lease.transaction():
        unfinished.update(
            error=f"The sync process ended with status {status}. Check the worker's log and memory."
        )
        mark_all_stale()
