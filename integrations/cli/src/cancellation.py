"""Stopping when the job's shell has ended.

GitHub signals only a step's shell when a run is canceled (actions/runner,
``src/Runner.Sdk/ProcessInvoker.cs``). Its children run on until the job ends.
"""

from __future__ import annotations

import os
import sys
import time

from integrations.cli.src.output import Console

PARENT_POLL_SECONDS = 0.1


def list_job_processes() -> list[int]:
    """Return this process's parent and, on Linux, its other ancestors in the same process group."""
    ancestors: list[int] = []
    pid = os.getppid()
    while True:
        try:
            with open(f"/proc/{pid}/stat", "rb") as file:
                parent, group = map(int, file.read().rpartition(b")")[2].split()[1:3])
        except (OSError, ValueError):
            return ancestors or [pid]
        if group != os.getpgrp():
            return ancestors or [pid]
        ancestors.append(pid)
        pid = parent


def stop_with_job(console: Console) -> None:
    """Send this process SIGTERM when the job's shell ends, unless it runs under nohup or setsid."""
    import signal
    from contextlib import suppress
    from threading import Thread

    if os.getpid() == 1:  # after exec in a container, where signals have no default action
        signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if (
        os.name != "posix"
        or signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
        or os.getsid(0) == os.getpid()
    ):
        return
    ancestors = list_job_processes()

    def watch() -> None:
        while list_job_processes() == ancestors:
            time.sleep(PARENT_POLL_SECONDS)
        with suppress(OSError):  # the log may be closed already
            console.warn("The job was canceled, or its shell has ended. Stopping.")
        os.kill(os.getpid(), signal.SIGTERM)

    Thread(target=watch, daemon=True).start()
