"""Verifying an erasure receipt."""

from __future__ import annotations

import hashlib
from typing import Any

from audit.verify.src.checkpoints import check_checkpoint
from audit.verify.src.entries import entry_of
from audit.verify.src.errors import Refused
from audit.verify.src.limits import SMALL
from audit.verify.src.log import proof_of
from audit.verify.src.merkle import leaf_hash, root_of_inclusion
from audit.verify.src.notes import Key
from audit.verify.src.pack_files import PackFiles
from audit.verify.src.parsing import json_of
from audit.verify.src.report import Check
from audit.verify.src.sources import read


class Receipt(PackFiles):
    """The receipt of an erasure: its files, its entry in the log, and that the two agree."""

    def verify(self) -> None:
        """Check everything."""
        for name, check in (
            ("manifest", self._manifest),
            ("manifest signature", self._signature),
            ("entry", self._entry),
        ):
            with Check(self.report, name):
                check()

    def _entry(self) -> None:
        own = [Key.of(line) for line in read(self.source, "log.vkey").decode().split("\n") if line]
        brought = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        index, path, note = proof_of(read(self.source, "entry.tlog-proof"))
        keys = brought or own
        seen = check_checkpoint(self.report, note, keys, self.trust.policy, pinned=bool(brought))
        raw = read(self.source, "entry.json")
        if root_of_inclusion(index, seen.size, leaf_hash(raw), path) != seen.root:
            raise Refused(f"entry.json is not entry {index} of this log.")
        self._agrees(entry_of(raw), json_of(read(self.source, "receipt.json")))

    def _agrees(self, entry: dict[str, Any], stated: dict[str, Any]) -> None:
        if stated.get("receipt") != "gatehouse.erasure-receipt/v1":
            raise Refused("receipt.json is not of the version that this program knows.")
        body = entry["body"]
        if body.get("type") != "audit.erased":
            raise Refused(
                f"The entry says {body.get('type')!r:.60}, not that something was erased."
            )
        data = body["data"]
        listing = read(self.source, "commitments.jsonl", 64 * SMALL)
        for what, said, found in (
            ("event", stated["event"], entry["id"]),
            ("subject", stated["subject"], data["subject_id"]),
            ("basis", stated["basis"], data["basis"]),
            ("who asked", stated["requested_by"], data["requested_by"]),
            ("who confirmed", stated["confirmed_by"], data["confirmed_by"]),
            ("what was erased", stated["erased"], data["counts"]),
            ("hash", stated["commitments_sha256"], data["commitments_sha256"]),
            ("list", hashlib.sha256(listing).hexdigest(), data["commitments_sha256"]),
            ("number", listing.count(b"\n"), data["commitments"]),
        ):
            if said != found:
                raise Refused(f"The receipt and the log's entry differ: {what}.")
        self.report.ok(
            "entry",
            f"The log says that the data of {data['subject_id']} was erased at {entry['at']}, and that "
            f"{data['commitments']} commitments open nothing any more: those that the receipt lists.",
        )
        self.report.limit(
            "entry", "That nobody kept a copy of the key or of the data, no receipt can show."
        )
