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
    """Verifies an erasure receipt's files and log entry, and that they match."""

    def verify(self) -> None:
        """Run all checks."""
        for name, check in (
            ("manifest", self._manifest),
            ("manifest signature", self._signature),
            ("entry", self._entry),
        ):
            with Check(self.report, name):
                check()

    def _entry(self) -> None:
        pack_keys = [
            Key.of(line) for line in read(self.source, "log.vkey").decode().split("\n") if line
        ]
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        index, path, note = proof_of(read(self.source, "entry.tlog-proof"))
        keys = trusted_keys or pack_keys
        checkpoint = check_checkpoint(
            self.report, note, keys, self.trust.policy, pinned=bool(trusted_keys)
        )
        raw = read(self.source, "entry.json")
        if root_of_inclusion(index, checkpoint.size, leaf_hash(raw), path) != checkpoint.root:
            raise Refused(f"entry.json is not entry {index} of this log.")
        self._agrees(entry_of(raw), json_of(read(self.source, "receipt.json")))

    def _agrees(self, entry: dict[str, Any], stated: dict[str, Any]) -> None:
        if stated.get("receipt") != "gatehouse.erasure-receipt/v1":
            raise Refused("receipt.json has an unsupported version.")
        body = entry["body"]
        if body.get("type") != "audit.erased":
            raise Refused(
                f"The entry has the type {body.get('type')!r:.60} and does not record an erasure."
            )
        data = body["data"]
        listing = read(self.source, "commitments.jsonl", 64 * SMALL)
        for label, claimed, logged in (
            ("event", stated["event"], entry["id"]),
            ("subject", stated["subject"], data["subject_id"]),
            ("basis", stated["basis"], data["basis"]),
            ("requester", stated["requested_by"], data["requested_by"]),
            ("confirming user", stated["confirmed_by"], data["confirmed_by"]),
            ("erased items", stated["erased"], data["counts"]),
            ("hash", stated["commitments_sha256"], data["commitments_sha256"]),
            ("list", hashlib.sha256(listing).hexdigest(), data["commitments_sha256"]),
            ("number", listing.count(b"\n"), data["commitments"]),
        ):
            if claimed != logged:
                raise Refused(f"The receipt does not match the log entry: {label}.")
        self.report.ok(
            "entry",
            f"The log records that the data of {data['subject_id']} was erased at {entry['at']}, "
            f"and that the {data['commitments']} commitments listed in the receipt can no longer "
            "be opened.",
        )
        self.report.limit("entry", "A receipt cannot prove that no copy of the key or data exists.")
