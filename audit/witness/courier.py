"""The courier process, which submits checkpoints to witnesses and, daily, to the timestamp authority.

The courier makes network requests but has no signing key. The signer has the key but makes no
external requests.
"""

import logging
import threading
import time
from dataclasses import dataclass, field
from typing import Final

import psycopg
from django.conf import settings
from django.db import DatabaseError, close_old_connections
from django.utils import timezone

from audit.anchors.anchoring import anchor, checkpoint_to_anchor
from audit.anchors.tokens import AnchorInvalid
from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind
from audit.models import Tree
from audit.origin import Origin, coming_from
from audit.outgoing import OutgoingError
from audit.tlog.errors import TlogError
from audit.witness.clocks import compare_clocks
from audit.witness.cosigning import Cosigning

INTERVAL: Final = 1.0
ANCHOR_AGAIN_AFTER: Final = 600.0
"""The delay before retrying a failed timestamp request."""

STAMPS: Final = "time stamps"
NO_STAMP: Final = (
    "The timestamp authority is not returning valid timestamps. See the courier log for details."
)
NO_AUTHORITY: Final = "A timestamp authority is no longer configured."

log = logging.getLogger("gatehouse.courier")


@dataclass
class Courier:
    """Submits checkpoints until stopped, retrying after database and network errors.

    Attributes:
        cosigning: The cosignature collector, or None if there are no witnesses.
        stopping: Set to stop.
    """

    cosigning: Cosigning | None
    stopping: threading.Event = field(default_factory=threading.Event)
    _anchor_not_before: float = 0.0
    _asks_no_authority: bool = False

    def run(self) -> None:
        """Poll for new checkpoints every second."""
        with coming_from(Origin("worker")):
            while not self.stopping.is_set():
                try:
                    self.round()
                except (DatabaseError, psycopg.Error) as error:
                    log.warning("Database error: %s", str(error).strip())
                except TlogError as error:
                    # A stored row was modified. Log verification identifies which one.
                    log.warning("Stored log data is invalid: %s", error)
                self.stopping.wait(INTERVAL)

    def round(self) -> None:
        """Submit the latest checkpoint where it is due.

        Raises:
            DatabaseError, psycopg.Error: The database is unavailable.
            TlogError: A stored checkpoint or cosignature was modified.
        """
        close_old_connections()
        if self.cosigning:
            self.cosigning.round()
        if not settings.TIMESTAMP_URL:
            self._ask_no_authority()
        elif time.monotonic() >= self._anchor_not_before:
            self._anchor()

    def _ask_no_authority(self) -> None:
        if not self._asks_no_authority:
            lift_alarm(AlarmKind.UNKEPT, NO_AUTHORITY, about=STAMPS)
            self._asks_no_authority = True

    def _anchor(self) -> None:
        checkpoint = checkpoint_to_anchor(Tree.objects.get())
        if checkpoint is None:
            return
        requested_at = timezone.now()
        try:
            stamp = anchor(checkpoint, signer_url=settings.DATABASE_SIGNER_URL)
        except (AnchorInvalid, OutgoingError) as error:
            self._anchor_not_before = time.monotonic() + ANCHOR_AGAIN_AFTER
            log.warning("Timestamp request failed: %s", error)
            raise_alarm(AlarmKind.UNKEPT, NO_STAMP, about=STAMPS)
            return
        lift_alarm(
            AlarmKind.UNKEPT,
            "The timestamp authority is returning valid timestamps again.",
            about=STAMPS,
        )
        compare_clocks(requested_at, stamp.time, whose="the time-stamp authority")
