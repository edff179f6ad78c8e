"""The sequencer's main loop. Polls the queue ten times a second when there is no backlog."""

import logging
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import psycopg

from audit.sequencer.batch import (
    LARGEST_BATCH,
    AnotherLeads,
    Connection,
    Halted,
    something_waits,
    take_batch,
)
from audit.sequencer.start_checks import refuse_if_behind, settle_origin

IDLE_SECONDS: Final = 0.1
TROUBLED_SECONDS: Final = 3.0
"""The delay after a database error or while sequencing is halted."""

_OPTIONS: Final = "-c synchronous_commit=on -c statement_timeout=60000 -c lock_timeout=10000"

log = logging.getLogger("gatehouse.sequencer")


@dataclass
class Sequencer:
    """A sequencer process.

    Attributes:
        url: The database URL for the gatehouse_sequencer role.
        origin: The name to give a new log.
        log_root: The directory of the published log, if this process can read it.
        batch: The maximum number of entries per transaction.
    """

    url: str
    origin: str
    log_root: Path | None = None
    batch: int = LARGEST_BATCH
    stopping: threading.Event = field(default_factory=threading.Event)
    _said: str = ""

    def run(self) -> None:
        """Sequence events until ``stopping`` is set, reconnecting after database errors."""
        while not self.stopping.is_set():
            try:
                with self.connect() as connection:
                    self._serve(connection)
            except Halted as halt:
                self._say(str(halt))
            except psycopg.Error as error:
                self._say(f"Database error: {str(error).strip()}")
            self.stopping.wait(TROUBLED_SECONDS)

    def connect(self) -> Connection:
        """Connect and run the startup checks.

        Raises:
            SequencerHalted: The tree is behind the published checkpoint.
            psycopg.Error: The connection failed.
        """
        connection = psycopg.connect(
            self.url,
            options=_OPTIONS,
            connect_timeout=5,
            application_name="gatehouse sequencer",
            autocommit=True,
        )
        try:
            settle_origin(connection, self.origin)
            refuse_if_behind(connection, self.log_root)
        except BaseException:  # close the connection on shutdown too
            connection.close()
            raise
        return connection

    def _serve(self, connection: Connection) -> None:
        while not self.stopping.is_set():
            has_more = self.step(connection)
            self._say("")
            if not has_more:
                self.stopping.wait(IDLE_SECONDS)

    def step(self, connection: Connection) -> bool:
        """Sequence one batch and return whether more events may be waiting.

        Raises:
            SequencerHalted: Sequencing is halted.
            psycopg.Error: The transaction failed.
        """
        try:
            return something_waits(connection) and take_batch(connection, self.batch) == self.batch
        except AnotherLeads:
            return False

    def _say(self, message: str) -> None:
        """Log each error once, and log the recovery when the message is empty."""
        if message and message != self._said:
            log.error(message)
        elif self._said and not message:
            log.warning("Sequencing has resumed.")
        self._said = message
