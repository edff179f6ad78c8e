"""Suspend this process's renderers, as a host does that is too busy to run them."""

import os
import signal
import threading
from contextlib import contextmanager, suppress
from pathlib import Path


def _find_renderers():
    for children in Path("/proc/self/task").glob("*/children"):
        with suppress(OSError):
            for pid in children.read_text().split():
                if _is_renderer(Path("/proc", pid)):
                    yield int(pid)


def _is_renderer(process):
    """A child that is stopped before its `exec` would block this process in `vfork` for good."""
    has_started = (process / "cmdline").read_bytes() != Path("/proc/self/cmdline").read_bytes()
    return has_started and "gatehouse-render-" in str((process / "cwd").readlink())


@contextmanager
def hold_renderers(*, after=0, number=signal.SIGSTOP):
    """Signal every renderer but the first `after`, and yield the list of their process IDs."""
    seen, held, finished = [], [], threading.Event()

    def hold():
        while not finished.wait(0.002):
            for pid in set(_find_renderers()) - set(seen):
                seen.append(pid)
                if len(seen) > after:
                    with suppress(ProcessLookupError):
                        os.kill(pid, number)
                        held.append(pid)

    thread = threading.Thread(target=hold)
    thread.start()
    try:
        yield held
    finally:
        finished.set()
        thread.join()
        for pid in set(held) & set(_find_renderers()):
            os.kill(pid, signal.SIGCONT)
