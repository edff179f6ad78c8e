"""The notifier's loop: one thread for each receiver for whom there is something to do.

A process of its own, like the streamer and for the same reasons (docs/adr/0021): a receiver that hangs keeps
a thread of this one busy and nobody's deployment, and messages leave while the broker is away.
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
"""Seconds between two looks."""
THREADS: Final = 16

log = logging.getLogger("gatehouse.notifier")


@dataclass
class Notifier:
    """Goes round until it is told to stop; outlives every loss of database and network.

    Attributes:
        stopping: set to let it end; what is being sent is finished or given up after its time.
    """

    stopping: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _busy: dict[tuple[str, int], Future[None]] = field(default_factory=dict)

    def run(self) -> None:
        """Go round."""
        # In a thread of its own: a cache that hangs holds up no message.
        threading.Thread(target=self._show_life, name="heartbeat", daemon=True).start()
        with ThreadPoolExecutor(THREADS, thread_name_prefix="notify") as threads:
            while not self.stopping.is_set():
                close_old_connections()
                for errand in errands():
                    self._round(errand, threads)
                self.stopping.wait(INTERVAL)

    def once(self) -> None:
        """Do everything that is due, one after the other."""
        for errand in errands():
            errand.look()
            for pk in errand.due():
                self._do(errand, pk)

    def _show_life(self) -> None:
        while not self.stopping.is_set():
            send_heartbeat("notifier")
            self.stopping.wait(SILENT_AFTER / 4)

    def _round(self, errand: Errand, threads: ThreadPoolExecutor) -> None:
        try:
            errand.look()
            due = errand.due()
        except DatabaseError as error:
            log.warning("The database does not answer as it should: %s", str(error).strip())
            return
        except Exception:  # one errand must not stop the others, nor end without a word
            log.exception("%s: what is new could not be read", errand.name)
            return
        self._busy = {key: future for key, future in self._busy.items() if not future.done()}
        for pk in due:
            if (errand.name, pk) not in self._busy:
                self._busy[errand.name, pk] = threads.submit(self._in_thread, errand, pk)

    def _in_thread(self, errand: Errand, pk: int) -> None:
        if self.stopping.is_set():
            return
        try:
            self._do(errand, pk)
        except DatabaseError as error:
            log.warning("%s %s waits for the database: %s", errand.name, pk, str(error).strip())
        except Exception:  # one receiver must not stop the others; it is due again
            log.exception("%s %s: what is due could not be done", errand.name, pk)
        finally:
            connection.close()

    def _do(self, errand: Errand, pk: int) -> None:
        with coming_from(Origin("worker")):
            errand.run(pk, worker=self._name)
