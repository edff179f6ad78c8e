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
    """Checks that the log is consistent with each timestamped checkpoint."""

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
                "The timestamp authority's signatures were not verified. Verify them with "
                "trusted root certificates: openssl ts -verify -CAfile ROOTS -data "
                f"{STAMPED}{max(sizes)}/checkpoint.body -in {STAMPED}{max(sizes)}/checkpoint.tsr",
            )
        else:
            self.report.limit(
                "time stamps",
                "The pack has no trusted timestamp, so the log's age relies on Gatehouse and its witnesses.",
            )

    def _stamp(self, size: int) -> None:
        base, current = f"{STAMPED}{size}/", self._signed_checkpoint()
        note = Note.of(self._needed(f"{base}checkpoint"))
        before = Checkpoint.of_text(note.text)
        if (before.origin, before.size) != (current.origin, size):
            raise Refused(f"{base}checkpoint is for {before.origin} at size {before.size}.")
        self._is_signed(note, size)
        proof = f"log/consistency/{size}-{current.size}.txt"
        lines = self._needed(proof).decode("ascii", "replace").split("\n")
        try:
            require_continued(before, current, [of_base64(line) for line in lines if line])
        except Refused as error:
            raise Refused(
                f"{proof} does not prove consistency with the timestamped checkpoint: {error}"
            ) from None
        if self._needed(f"{base}checkpoint.body") != note.text.encode():
            raise Refused(f"{base}checkpoint.body is not the text of the checkpoint.")
        token = self._needed(f"{base}checkpoint.tsr")
        stamp = Stamp.of(token)
        if hashlib.new(stamp.hash, note.text.encode()).digest() != stamp.imprint:
            raise Refused(f"The timestamp at size {size} covers different data.")
        self.stamps[size] = (stamp.time, hashlib.sha256(token).hexdigest())
        self.report.ok(
            "time stamps",
            f"The log is consistent with the checkpoint at size {size}, timestamped {stamp.time}.",
        )

    def _is_signed(self, note: Note, size: int) -> None:
        """Require a signature by a trusted key or by an earlier key that the pack lists."""
        if note.signed_by(self.keys):
            return
        before = note.signed_by(self.own)
        if not before:
            raise Refused(
                f"The timestamped checkpoint at size {size} is not signed by a trusted key."
            )
        self.report.limit(
            "time stamps",
            f"The checkpoint at size {size} is signed by {before[0][0]}, an earlier key known "
            "only from the pack. The consistency proof is still valid.",
        )

    def _needed(self, name: str) -> bytes:
        """Read a file that is required to verify a timestamp."""
        if not self.source.has(name):
            raise Refused(f"{name} is missing.")
        return read(self.source, name)
