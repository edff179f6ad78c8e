"""Evidence pack checks: timestamped checkpoints."""

from __future__ import annotations

import hashlib

from audit.verify.src.consistency import require_continued
from audit.verify.src.errors import Refused
from audit.verify.src.notes import Checkpoint, Note
from audit.verify.src.pack_files import STAMPED, PackFiles
from audit.verify.src.parsing import number_of, of_base64
from audit.verify.src.report import Check
from audit.verify.src.sources import read
from audit.verify.src.timestamps import Stamp


class TimestampChecks(PackFiles):
    """Checks that the log continues each timestamped checkpoint."""

    def _stamps(self) -> None:
        sizes = {
            number_of(name.split("/")[2])
            for name in self.source.names()
            if name.startswith(STAMPED)
        }
        self.stamped = sorted(sizes)
        for size in self.stamped:
            with Check(self.report, "time stamps"):
                self._stamp(size)
        if sizes:
            self.report.limit(
                "time stamps",
                "That the authority signed them, and when, is for OpenSSL, with the authority's certificates "
                f"from where you trust:  openssl ts -verify -CAfile ROOTS -data {STAMPED}"
                f"{max(sizes)}/checkpoint.body -in {STAMPED}{max(sizes)}/checkpoint.tsr",
            )
        else:
            self.report.limit(
                "time stamps",
                "The pack has no time stamp: that the log is as old as it says is the portal's word, and "
                "that of its witnesses.",
            )

    def _stamp(self, size: int) -> None:
        base, now = f"{STAMPED}{size}/", self._signed_checkpoint()
        note = Note.of(self._needed(f"{base}checkpoint"))
        before = Checkpoint.of_text(note.text)
        if (before.origin, before.size) != (now.origin, size):
            raise Refused(
                f"{base}checkpoint is that of {before.origin} over {before.size} entries."
            )
        self._is_signed(note, size)
        proof = f"log/consistency/{size}-{now.size}.txt"
        lines = self._needed(proof).decode("ascii", "replace").split("\n")
        try:
            require_continued(before, now, [of_base64(line) for line in lines if line])
        except Refused as error:
            raise Refused(
                f"{proof} does not show that this log continues the stamped checkpoint: {error}"
            ) from None
        if self._needed(f"{base}checkpoint.body") != note.text.encode():
            raise Refused(f"{base}checkpoint.body is not the text of the checkpoint.")
        token = self._needed(f"{base}checkpoint.tsr")
        stamp = Stamp.of(token)
        if hashlib.new(stamp.hash, note.text.encode()).digest() != stamp.imprint:
            raise Refused(f"The time stamp on {size} entries is over something else.")
        self.stamps[size] = (stamp.time, hashlib.sha256(token).hexdigest())
        self.report.ok(
            "time stamps",
            f"This log continues the checkpoint over its first {size} entries, and a stamp over that one "
            f"says {stamp.time}.",
        )

    def _is_signed(self, note: Note, size: int) -> None:
        """By a key that is trusted; or, if the log has another one now, by one that it says it had."""
        if note.signed_by(self.keys):
            return
        before = note.signed_by(self.own)
        if not before:
            raise Refused(
                f"The stamped checkpoint over {size} entries is not signed by a key that is trusted here."
            )
        self.report.limit(
            "time stamps",
            f"The checkpoint over {size} entries is signed by {before[0][0]}, an earlier key by the pack's "
            "own word; that the log continues it holds all the same.",
        )

    def _needed(self, name: str) -> bytes:
        """Return a file without which a time stamp shows nothing."""
        if not self.source.has(name):
            raise Refused(f"{name} is missing.")
        return read(self.source, name)
