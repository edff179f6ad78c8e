"""Run the sandbox cluster in a separate process, as `make run` does."""

import asyncio
import multiprocessing
import os
import re
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parent.parent.parent
URL = re.compile(r"https?://[^\s/]+")


@dataclass
class SandboxProcess:
    """`url` is the API server's URL. `kill()` makes it unreachable."""

    url: str
    process: subprocess.Popen

    @classmethod
    def start(
        cls, log: Path, port: int = 0, *arguments: str, module: str = "devkit.sandbox_cluster"
    ) -> SandboxProcess:
        command = [sys.executable, "-m", module, "--port", str(port), *arguments]
        with log.open("ab") as log_file:
            process = subprocess.Popen(
                command, stdout=subprocess.PIPE, stderr=log_file, cwd=CHECKOUT, text=True
            )
        for line in process.stdout:
            if match := URL.search(line):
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


class ForkedSandbox(SandboxProcess):
    """A new cluster, forked from a process that has loaded its modules, which is most of a start."""

    @classmethod
    def start(cls, log: Path, state: Path | None = None) -> ForkedSandbox:
        """The cluster loads its objects from ``state`` if it exists. ``stop()`` saves them there."""
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload([__name__, "devkit.sandbox_cluster.server"])
        reader, writer = context.Pipe(duplex=False)
        process = context.Process(target=_serve, args=[log, state, writer], daemon=True)
        with writer:
            process.start()
        with reader, suppress(EOFError):
            return cls(reader.recv(), process)
        raise RuntimeError(f"The sandbox cluster did not start:\n{log.read_text()}")

    def kill(self) -> None:
        self.process.kill()
        self.process.join()

    def stop(self) -> None:
        self.process.terminate()
        self.process.join(timeout=60)
        self.kill()


def _serve(log: Path, state: Path | None, output: Connection) -> None:
    from devkit.sandbox_cluster.server import Server, Settings  # noqa: PLC0415 -- only in the forked process
    from devkit.sandbox_cluster.snapshot import Snapshot  # noqa: PLC0415 -- likewise

    with log.open("ab") as log_file:
        os.dup2(log_file.fileno(), 2)
    server = Server(Settings())
    snapshot = Snapshot(server.cluster.store, state)  # the server's own would save every write
    snapshot.load()

    def stop() -> None:
        snapshot.save_sync()
        os._exit(0)  # a graceful shutdown would wait for open watches

    async def serve() -> None:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop)
        await server.run(output.send)

    asyncio.run(serve())


def _drain(output) -> None:
    with output:
        output.read()


def get_container_digests(running, name: str) -> set[str | None]:
    """Return a container's digests across all pods. ``None`` means not reported."""
    return {status.digest for status in running.containers if status.container == name}
