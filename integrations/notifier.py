"""The notifier's main loop, which runs one thread per recipient with due work.

It is a separate process, like the streamer (docs/adr/0021), so that a hanging recipient cannot
delay deployments and messages are sent while the broker is down.
"""

import logging
import os
import socket
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Final

from django.db import DatabaseError, close_old_connections, connection

from audit.origin import Origin, coming_from
from catalog.heartbeats import SILENT_AFTER, send_heartbeat
from integrations.errands import Errand, errands

INTERVAL: Final = 0.5
"""The time between two polls."""
THREADS: Final = 16

log = logging.getLogger("gatehouse.notifier")


@dataclass
class Notifier:
    """Runs the notifier jobs until stopped, surviving database and network outages.

    Attributes:
        stopping: set to shut down. Requests in progress finish or time out.
    """

    stopping: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _busy: dict[tuple[str, int], Future[None]] = field(default_factory=dict)

    def run(self) -> None:
        """Poll for work until stopped."""
        # A separate thread, so that an unresponsive cache delays no message.
        threading.Thread(target=self._show_life, name="heartbeat", daemon=True).start()
        with ThreadPoolExecutor(THREADS, thread_name_prefix="notify") as executor:
            while not self.stopping.is_set():
                close_old_connections()
                for job in errands():
                    self._round(job, executor)
                self.stopping.wait(INTERVAL)

    def once(self) -> None:
        """Run all due work sequentially."""
        for job in errands():
            job.look()
            for pk in job.due():
                self._do(job, pk)

    def _show_life(self) -> None:
        while not self.stopping.is_set():
            send_heartbeat("notifier")
            self.stopping.wait(SILENT_AFTER / 4)

    def _round(self, job: Errand, executor: ThreadPoolExecutor) -> None:
        try:
            job.look()
            due = job.due()
        except DatabaseError as error:
            log.warning("Database error: %s", str(error).strip())
            return
        except Exception:  # log it, and keep the other jobs running
            log.exception("%s: failed to find due work", job.name)
            return
        self._busy = {key: future for key, future in self._busy.items() if not future.done()}
        for pk in due:
            if (job.name, pk) not in self._busy:
                self._busy[job.name, pk] = executor.submit(self._in_thread, job, pk)

    def _in_thread(self, job: Errand, pk: int) -> None:
        if self.stopping.is_set():
            return
        try:
            self._do(job, pk)
        except DatabaseError as error:
            log.warning("%s %s postponed by a database error: %s", job.name, pk, str(error).strip())
        except Exception:  # keep the other recipients running; this one is retried
            log.exception("%s %s: job failed", job.name, pk)
        finally:
            connection.close()

    def _do(self, job: Errand, pk: int) -> None:
        with coming_from(Origin("worker")):
            job.run(pk, worker=self._name)
