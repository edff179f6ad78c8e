"""The streamer's main loop, which starts a thread for each due destination every second.

It runs separately from the Celery workers, so a slow destination cannot delay deployments and
streaming continues while the broker is down.
"""

import logging
import os
import socket
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Final

from django.db import DatabaseError, close_old_connections, connection
from django.utils import timezone

from audit.origin import Origin, coming_from
from audit.streaming.models import Destination
from audit.streaming.sending import serve

INTERVAL: Final = 1.0
MOST_DESTINATIONS: Final = 16
"""Also the number of threads, so that no destination waits for another."""

log = logging.getLogger("gatehouse.streamer")


@dataclass
class Streamer:
    """Streams until stopped, retrying after database and network errors.

    Attributes:
        stopping: Set to stop. Requests in progress finish or time out.
    """

    stopping: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _busy: dict[int, Future[bool]] = field(default_factory=dict)

    def run(self) -> None:
        """Poll for due destinations every second."""
        with ThreadPoolExecutor(MOST_DESTINATIONS, thread_name_prefix="stream") as threads:
            while not self.stopping.is_set():
                try:
                    self._round(threads)
                except DatabaseError as error:
                    log.warning("Database error: %s", str(error).strip())
                self.stopping.wait(INTERVAL)

    def once(self) -> None:
        """Deliver all pending entries, one destination at a time."""
        for pk in self._due():
            self._serve(pk)

    def _round(self, threads: ThreadPoolExecutor) -> None:
        close_old_connections()
        self._busy = {pk: future for pk, future in self._busy.items() if not future.done()}
        for pk in self._due():
            if pk not in self._busy:
                self._busy[pk] = threads.submit(self._in_thread, pk)

    def _due(self) -> list[int]:
        return list(Destination.objects.due(timezone.now()).values_list("pk", flat=True))

    def _in_thread(self, pk: int) -> bool:
        try:
            return self._serve(pk)
        except DatabaseError as error:
            log.warning("Destination %s: database error: %s", pk, str(error).strip())
            return False
        except Exception:  # one destination must not stop the others; it is retried later
            log.exception("Destination %s: delivery failed", pk)
            return False
        finally:
            connection.close()

    def _serve(self, pk: int) -> bool:
        with coming_from(Origin("worker")):
            attempted = serve(pk, worker=self._name)
            while attempted and not self.stopping.is_set():
                attempted = serve(pk, worker=self._name)
            return attempted
