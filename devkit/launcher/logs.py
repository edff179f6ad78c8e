"""Merge the process log files into one stream, with each line prefixed by its process name."""

import sys
import threading
from pathlib import Path
from typing import TextIO

from devkit.launcher.progress import print_line

_COLORS = (36, 33, 35, 32, 34, 31)
_POLL_SECONDS = 0.5
_CELERY_STOP_LINES = (b"worker: Hitting Ctrl+C again", b"worker: Cold shutdown")
"""Celery writes these at every stop, but the worker never receives the terminal's Ctrl-C."""


class LogFollower(threading.Thread):
    """Print new lines from each ``<directory>/<name>.log`` until `stop()` is called."""

    def __init__(self, directory: Path, names: list[str], out: TextIO = sys.stdout) -> None:
        """Follow the logs of the named processes, starting at the current end of each file."""
        super().__init__(name="log-follower", daemon=True)
        self._out = out
        self._width = max(map(len, names))
        self._files = {name: directory / f"{name}.log" for name in names}
        self._offsets = {name: self._size(path) for name, path in self._files.items()}
        self._partial = dict.fromkeys(names, b"")
        self._stopping = threading.Event()

    @staticmethod
    def _size(path: Path) -> int:
        return path.stat().st_size if path.is_file() else 0

    def run(self) -> None:
        """Poll the files until stopped."""
        while not self._stopping.wait(_POLL_SECONDS):
            self._show_new_lines()
        self._show_new_lines()

    def stop(self) -> None:
        """Print the remaining lines and stop the thread."""
        self._stopping.set()
        self.join(timeout=5)

    def _show_new_lines(self) -> None:
        for name in self._files:
            for line in self._read_new_lines(name):
                print_line(f"{self._format_label(name)} {line.decode(errors='replace')}", self._out)

    def _read_new_lines(self, name: str) -> list[bytes]:
        path = self._files[name]
        size = self._size(path)
        if size < self._offsets[name]:
            self._offsets[name] = 0  # the supervisor rotated the file
        if size == self._offsets[name]:
            return []
        with path.open("rb") as log:
            log.seek(self._offsets[name])
            text = self._partial[name] + log.read()
            self._offsets[name] = log.tell()
        *lines, self._partial[name] = text.split(b"\n")
        return [line for line in lines if line and not line.startswith(_CELERY_STOP_LINES)]

    def _format_label(self, name: str) -> str:
        label = f"{name:<{self._width}} |"
        if not self._out.isatty():
            return label
        return f"\033[{_COLORS[list(self._files).index(name) % len(_COLORS)]}m{label}\033[0m"
