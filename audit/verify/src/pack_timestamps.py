"""Evidence pack checks: timestamped checkpoints."""

from __future__ import annotations

import hashlib

from audit.verify.src.consistency import verify_consistency
from audit.verify.src.errors import CheckFailed
from audit.verify.src.notes import Checkpoint, Note
from audit.verify.src.pack_files import TIMESTAMPED_DIR, PackFiles
from audit.verify.src.parsing import decode_base64, parse_decimal
from audit.verify.src.report import Check
from audit.verify.src.sources import read_file
from audit.verify.src.timestamps import TimestampToken


class TimestampChecks(PackFiles):
    """Checks that the log is consistent with each timestamped checkpoint."""

    def _check_timestamps(self) -> None:
        sizes = {
            parse_decimal(name.split("/")[2])
            for name in self.source.names()
            if name.startswith(TIMESTAMPED_DIR)
        }
        self.stamped = sorted(sizes)
        for size in self.stamped:
            with Check(self.report, "time stamps"):
                self._check_timestamp(size)
        if sizes:
            self.report.limit(
                "time stamps",
                "The timestamp authority's signatures were not verified. Verify them with "
                "trusted root certificates: openssl ts -verify -CAfile ROOTS -data "
                f"{TIMESTAMPED_DIR}{max(sizes)}/checkpoint.body -in "
                f"{TIMESTAMPED_DIR}{max(sizes)}/checkpoint.tsr",
            )
        else:
            self.report.limit(
                "time stamps",
                "The pack has no trusted timestamp, so the log's age relies on Gatehouse and its witnesses.",
            )

    def _check_timestamp(self, size: int) -> None:
        base, current = f"{TIMESTAMPED_DIR}{size}/", self._signed_checkpoint()
        note = Note.parse(self._read_required(f"{base}checkpoint"))
        before = Checkpoint.from_text(note.text)
        if (before.origin, before.size) != (current.origin, size):
            raise CheckFailed(f"{base}checkpoint is for {before.origin} at size {before.size}.")
        self._check_note_signature(note, size)
        proof = f"log/consistency/{size}-{current.size}.txt"
        lines = self._read_required(proof).decode("ascii", "replace").split("\n")
        try:
            verify_consistency(before, current, [decode_base64(line) for line in lines if line])
        except CheckFailed as error:
            raise CheckFailed(
                f"{proof} does not prove consistency with the timestamped checkpoint: {error}"
            ) from None
        if self._read_required(f"{base}checkpoint.body") != note.text.encode():
            raise CheckFailed(f"{base}checkpoint.body is not the text of the checkpoint.")
        token = self._read_required(f"{base}checkpoint.tsr")
        stamp = TimestampToken.parse(token)
        if hashlib.new(stamp.hash, note.text.encode()).digest() != stamp.imprint:
            raise CheckFailed(f"The timestamp at size {size} covers different data.")
        self.stamps[size] = (stamp.time, hashlib.sha256(token).hexdigest())
        self.report.ok(
            "time stamps",
            f"The log is consistent with the checkpoint at size {size}, timestamped {stamp.time}.",
        )

    def _check_note_signature(self, note: Note, size: int) -> None:
        """Require a signature by a trusted key or by an earlier key that the pack lists."""
        if note.signed_by(self.keys):
            return
        before = note.signed_by(self.pack_keys)
        if not before:
            raise CheckFailed(
                f"The timestamped checkpoint at size {size} is not signed by a trusted key."
            )
        self.report.limit(
            "time stamps",
            f"The checkpoint at size {size} is signed by {before[0][0]}, an earlier key known "
            "only from the pack. The consistency proof is still valid.",
        )

    def _read_required(self, name: str) -> bytes:
        if not self.source.has(name):
            raise CheckFailed(f"{name} is missing.")
        return read_file(self.source, name)
