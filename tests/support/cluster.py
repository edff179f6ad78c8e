"""Run the sandbox cluster in a separate process, as `make run` does."""

import re
import subprocess
import sys
import threading
from dataclasses import dataclass
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parent.parent.parent


@dataclass
class SandboxProcess:
    """`url` is the API server's URL. `kill()` makes it unreachable."""

    url: str
    process: subprocess.Popen

    @classmethod
    def start(
        cls, log: Path, port: int = 0, *arguments: str, module: str = "devkit.sandbox_cluster"
    ) -> "SandboxProcess":
        command = [sys.executable, "-m", module, "--port", str(port), *arguments]
        with log.open("ab") as log_file:
            process = subprocess.Popen(
                command, stdout=subprocess.PIPE, stderr=log_file, cwd=CHECKOUT, text=True
            )
        for line in process.stdout:
            if match := re.search(r"https?://[^\s/]+", line):
                # Keep reading, or the pipe fills up and blocks the cluster.
                threading.Thread(target=_drain, args=[process.stdout], daemon=True).start()
                return cls(match.group(), process)
        raise RuntimeError(f"The sandbox cluster did not start:\n{log.read_text()}")

    @property
    def port(self) -> int:
        return int(self.url.rpartition(":")[2])

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(timeout=10)
        except subprocess.TimeoutExpired:
            self.kill()


def _drain(output) -> None:
    with output:
        output.read()
