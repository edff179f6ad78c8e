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
                if "gatehouse-render-" in str(Path(f"/proc/{pid}/cwd").readlink()):
                    yield int(pid)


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
