"""Run the sandbox cluster: uvicorn, the controllers and the state file."""

import asyncio
import contextlib
import socket
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import uvicorn

from devkit.sandbox_cluster import api, writes
from devkit.sandbox_cluster.cluster import Cluster, SimulationTimings
from devkit.sandbox_cluster.controllers.loop import ControllerManager
from devkit.sandbox_cluster.resources import NAMESPACE
from devkit.sandbox_cluster.snapshot import Snapshot

DEFAULT_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
"""The namespaces that every new cluster has."""
SHUTDOWN_GRACE_SECONDS = 1
"""How long open watches can delay a shutdown."""


@dataclass(frozen=True)
class Settings:
    """Server options."""

    host: str = "127.0.0.1"
    port: int = 0
    state: Path | None = None
    token: str = field(default="", repr=False)
    certificate: Path | None = None
    key: Path | None = None
    timings: SimulationTimings = field(default_factory=SimulationTimings)


class _UvicornServer(uvicorn.Server):
    """A uvicorn server that reports when it is ready and leaves signal handling to its caller.

    uvicorn's own handlers would re-raise the signal before the state is saved.
    """

    ready: Callable[[], None]
    stopping: threading.Event

    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        if self.started:
            self.ready()

    async def main_loop(self) -> None:
        """Update the Date header once a second. uvicorn's own loop wakes ten times as often."""
        while not self.stopping.is_set():
            await self.on_tick(0)
            await asyncio.to_thread(self.stopping.wait, 1)

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        await super().shutdown(sockets)
        # Abort the connections still open after the grace period, and give them time to close.
        for connection in list(self.server_state.connections):
            transport: Any = connection.transport
            if transport is not None:
                transport.abort()
        await asyncio.sleep(0.01)


class Server:
    """A sandbox cluster server. ``run`` serves until ``stop`` is called from any thread."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.cluster = Cluster(timings=settings.timings)
        self.snapshot = Snapshot(self.cluster.store, settings.state)
        self.snapshot.load()
        for name in DEFAULT_NAMESPACES:
            if self.cluster.store.find(NAMESPACE, "", name) is None:
                body = {"metadata": {"name": name}}
                writes.create(self.cluster.store, NAMESPACE, body, "kube-apiserver")
        self.snapshot.save_sync()
        self.socket = _bind(settings.host, settings.port)
        application = api.build_application(self.cluster, self.snapshot, token=settings.token)
        config = uvicorn.Config(
            application,
            lifespan="off",
            log_level="critical",
            access_log=False,
            timeout_graceful_shutdown=SHUTDOWN_GRACE_SECONDS,
            ssl_certfile=settings.certificate,
            ssl_keyfile=settings.key,
        )
        self._uvicorn = _UvicornServer(config)
        self._uvicorn.stopping = threading.Event()

    @property
    def url(self) -> str:
        host, port = self.socket.getsockname()[:2]
        scheme = "https" if self.settings.certificate else "http"
        return f"{scheme}://{f'[{host}]' if ':' in host else host}:{port}"

    async def run(self, ready: Callable[[str], None]) -> None:
        """Serve requests. ``ready`` is called with the URL once the server accepts them."""
        async with self._controllers():
            self._uvicorn.ready = partial(ready, self.url)
            await self._uvicorn.serve([self.socket])

    @asynccontextmanager
    async def _controllers(self) -> AsyncIterator[None]:
        task = asyncio.create_task(ControllerManager(self.cluster).run(self.snapshot))
        try:
            yield
        finally:
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
            self.snapshot.save_sync()

    def stop(self) -> None:
        self._uvicorn.stopping.set()


def _bind(host: str, port: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    # Without IPPROTO_TCP, asyncio leaves Nagle's algorithm on, which delays responses by 40 ms.
    listener = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    try:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((host, port))
        listener.listen(128)
    except OSError:
        listener.close()
        raise
    return listener
