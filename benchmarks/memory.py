"""What another process holds, in MB."""

import re
import subprocess
import time
from pathlib import Path


def memory_of(pid: int, measure: str = "VmRSS") -> float:
    """Return it as proc_pid_status(5) has it; 0 of one that has just ended."""
    status = Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    found = re.search(rf"{measure}:\s*(\d+)", status)
    return int(found[1]) / 1024 if found else 0


def peak_of(process: subprocess.Popen[bytes]) -> float:
    """Wait for its end, and return the most. ``ru_maxrss`` would begin at what its parent holds."""
    most = 0.0
    while process.poll() is None:
        most = max(most, memory_of(process.pid, "VmHWM"))
        time.sleep(0.01)
    return most
