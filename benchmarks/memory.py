"""Measure another process's memory use, in MB."""

import re
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from threading import Event

import psutil


def get_memory_mb(pid: int, field: str = "VmRSS") -> float:
    """Return a memory field from proc_pid_status(5), or 0 if the process has just exited."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    match = re.search(rf"{field}:\s*(\d+)", status)
    return int(match[1]) / 1024 if match else 0


def get_proportional_memory_mb(pid: int) -> float:
    """Return the memory of a process and its children, with shared pages divided among their users."""
    process = psutil.Process(pid)
    family = (process, *process.children(recursive=True))
    return float(sum(member.memory_full_info().pss for member in family) / 2**20)


def wait_for_peak_memory(process: subprocess.Popen[bytes]) -> float:
    """Wait for a process to exit and return its peak memory.

    ``ru_maxrss`` is not used, because it starts at the parent's memory use.
    """
    peak = 0.0
    while process.poll() is None:
        peak = max(peak, get_memory_mb(process.pid, "VmHWM"))
        time.sleep(0.01)
    return peak


def watch_peak_memory(pid: int, finished: Event) -> float:
    """Return the highest ``get_proportional_memory_mb`` until the event is set."""
    peak = 0.0
    while not finished.wait(0.5):
        with suppress(psutil.NoSuchProcess):
            peak = max(peak, get_proportional_memory_mb(pid))
    return peak
