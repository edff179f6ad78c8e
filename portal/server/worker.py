"""`gunicorn portal.wsgi --worker-class portal.server.worker.LongPollWorker` (docs/adr/0040).

gunicorn's threaded worker keeps idle connections on the event loop of its main thread. This subclass
keeps long polls there too. It overrides methods of that worker, so requirements/base.in limits
gunicorn's version.
"""

import os
import resource
import selectors
import socket
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from django.conf import settings
from gunicorn.http.message import Request
from gunicorn.workers.gthread import TConn, ThreadWorker

from common.long_polls.channels import listen
from common.long_polls.hold import ENVIRON_KEY, Hold
from portal.server.thread_pool import LifoThreadPool
from portal.server.waiting_room import WaitingRoom

MAX_HELD_REQUESTS: Final = 5000
"""The limit for each process. Further long polls are answered at once, with ``Retry-After``."""
_OTHER_FILES: Final = 200
"""File descriptors for everything other than client connections."""


class _HeldError(Exception):
    """Leaves gunicorn's request handler before it sends the response."""


@dataclass(slots=True)
class _Attempt:
    """The latest pass of a request through Django.

    Attributes:
        unchanged: the status and headers of a 304 response, to be sent if no message arrives.
    """

    request: Request
    hold: Hold
    started_at: float = 0.0
    unchanged: tuple[str, list[tuple[str, str]]] | None = None


class LongPollWorker(ThreadWorker):  # type: ignore[misc]  # gunicorn has no types
    """A threaded worker that frees the thread of a request whose view has asked to wait."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._attempts: dict[Any, _Attempt] = {}
        """The request that is being answered or held on each socket."""
        self._fully_read: set[TConn] = set()
        """Connections whose last request was answered and has no unread data."""
        self._room: WaitingRoom[TConn] = WaitingRoom()
        self._capacity = 0
        self._listener: threading.Thread | None = None

    def init_process(self) -> None:
        """Make room for the held connections, in addition to ``--worker-connections``."""
        reserved = self.cfg.worker_connections + _OTHER_FILES
        files = _raise_file_limit(reserved + MAX_HELD_REQUESTS)
        self._capacity = min(max(files - reserved, files // 2), MAX_HELD_REQUESTS)
        self.worker_connections += self._capacity
        super().init_process()

    def get_thread_pool(self) -> LifoThreadPool:
        """Use few threads, and thus few database connections, while the load is low."""
        return LifoThreadPool(self.cfg.threads)

    def load_wsgi(self) -> None:
        """Wrap the application, and apply its keep-alive unless gunicorn was given one."""
        super().load_wsgi()
        if self.cfg.keepalive == self.cfg.settings["keepalive"].default:
            self.cfg.set("keepalive", settings.WEB_KEEP_ALIVE_SECONDS)
        self.wsgi: Callable[..., Iterable[bytes]] = partial(self._call_application, self.wsgi)

    # ── In the thread pool ───────────────────────────────────────────────────────────────────────

    def handle(self, conn: TConn) -> Any:
        """Read and answer the next request, or try again to answer the held one."""
        attempt = self._attempts.get(conn.sock)
        if attempt is None:
            return super().handle(conn)
        try:
            return self._keepalive_after(conn, self.handle_request(attempt.request, conn))
        except OSError, StopIteration:
            self.log.debug("The client of a long poll has disconnected.")
        except Exception as error:  # noqa: BLE001 -- logged and answered with 500, as by gunicorn
            self.handle_error(attempt.request, conn.sock, conn.client, error)
        return False

    def handle_request(self, req: Request, conn: TConn) -> bool:
        """Make one attempt. It stays in ``_attempts`` if the request is to be held."""
        if conn.sock not in self._attempts:
            hold = Hold(is_allowed=len(self._room) < self._capacity)
            self._attempts[conn.sock] = _Attempt(req, hold)
        attempt = self._attempts[conn.sock]
        attempt.hold.channels, attempt.started_at = frozenset(), time.monotonic()
        is_held = False
        try:
            keep_alive = bool(super().handle_request(req, conn))
        except _HeldError:
            is_held = True
            return False
        finally:
            if not is_held:
                del self._attempts[conn.sock]
        if not keep_alive and getattr(req.body.reader, "length", None) == 0:
            self._fully_read.add(conn)
        return keep_alive

    def _call_application(
        self, application: Callable[..., Any], environ: dict[str, Any], start_response: Any
    ) -> Any:
        attempt = self._attempts.get(environ["gunicorn.socket"])
        if attempt is None:  # HTTP/2, where requests share a socket
            return application(environ, start_response)
        if attempt.unchanged:
            start_response(*attempt.unchanged)
            return []

        def start_or_keep(status: str, headers: list[tuple[str, str]]) -> Any:
            if attempt.hold.channels and attempt.hold.is_last_wait and status.startswith("304"):
                attempt.unchanged = status, headers
            return start_response(status, headers)

        environ[ENVIRON_KEY] = attempt.hold
        response = application(environ, start_or_keep)
        if attempt.hold.channels:
            response.close()
            raise _HeldError
        return response

    # ── On the event loop ────────────────────────────────────────────────────────────────────────

    def finish_request(self, conn: TConn, fs: Future[Any]) -> None:
        """Take back a connection from the thread pool."""
        attempt = self._attempts.get(conn.sock)
        if conn in self._fully_read:
            # gunicorn would block the event loop until the client closes too, for up to two seconds.
            self._fully_read.remove(conn)
            self.nr_conns -= 1
            conn.close()
        elif attempt is None or fs.cancelled():
            super().finish_request(conn, fs)
        elif self._room.add(conn, attempt.hold, attempted_at=attempt.started_at):
            self.poller.register(conn.sock, selectors.EVENT_READ, partial(self._on_readable, conn))
            self._start_listener()
        else:
            attempt.unchanged = None
            self.enqueue_req(conn)

    def on_client_socket_readable(self, conn: TConn, client: socket.socket) -> None:
        """Close an idle connection that its client has closed. gunicorn would wake a thread for that."""
        if not _is_closed_by_peer(client):
            super().on_client_socket_readable(conn, client)
            return
        self.poller.unregister(client)
        self.keepalived_conns.remove(conn)
        self.nr_conns -= 1
        conn.close()

    def wait_for_and_dispatch_events(self, timeout: float) -> None:
        """Run one round of the event loop, and resume the requests that are due."""
        super().wait_for_and_dispatch_events(min(timeout, self._room.seconds_until_due))
        self._resume(self._room.pop_due(), is_unchanged=self._room.is_subscribed)
        if self._room and not (self.alive and self.ppid == os.getppid()):
            self._resume(self._room.pop_all(), may_wait=False)

    def _on_readable(self, conn: TConn, _socket: object) -> None:
        """The client has disconnected or sent more data. Either ends the wait."""
        if self._room.remove(conn):
            self._resume([conn], may_wait=False)

    def _on_message(self, channel: str) -> None:
        self._resume(self._room.pop_woken(channel))

    def _on_status(self, is_subscribed: bool) -> None:  # noqa: FBT001 -- a callback
        """Any request may have missed a message."""
        self._room.set_subscribed(is_subscribed=is_subscribed)
        self._resume(self._room.pop_all())

    def _resume(
        self, connections: list[TConn], *, may_wait: bool = True, is_unchanged: bool = False
    ) -> None:
        for conn in connections:
            self.poller.unregister(conn.sock)
            attempt = self._attempts[conn.sock]
            attempt.hold.is_allowed = may_wait
            if not is_unchanged:
                attempt.unchanged = None
            self.enqueue_req(conn)

    def _start_listener(self) -> None:
        if self._listener is None:
            callbacks = [partial(self._defer, each) for each in (self._on_message, self._on_status)]
            self._listener = threading.Thread(
                target=listen, args=callbacks, name="long-polls", daemon=True
            )
            self._listener.start()

    def _defer(self, callback: Callable[[Any], None], argument: object) -> None:
        """Pass a call from the listener's thread to the event loop."""
        if self.alive:
            self.method_queue.defer(callback, argument)


def _is_closed_by_peer(client: socket.socket) -> bool:
    try:
        return not client.recv(1, socket.MSG_PEEK)
    except OSError, ValueError:  # a TLS socket cannot peek
        return False


def _raise_file_limit(wanted: int) -> int:
    """Raise the soft limit on open files as far as allowed. Return how many of ``wanted`` it allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return wanted
    allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
    with suppress(OSError, ValueError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0]
