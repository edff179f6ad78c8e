"""Verifying an erasure receipt."""

from __future__ import annotations

import hashlib
from typing import Any

from audit.verify.src.checkpoints import check_checkpoint
from audit.verify.src.entries import parse_entry
from audit.verify.src.errors import CheckFailed
from audit.verify.src.limits import MAX_READ_BYTES
from audit.verify.src.log import parse_proof
from audit.verify.src.merkle import compute_inclusion_root, leaf_hash
from audit.verify.src.notes import Key
from audit.verify.src.pack_files import PackFiles
from audit.verify.src.parsing import parse_json
from audit.verify.src.report import Check
from audit.verify.src.sources import read_file


class ReceiptVerifier(PackFiles):
    """Verifies an erasure receipt's files and log entry, and that they match."""

    def verify(self) -> None:
        """Run all checks."""
        for name, check in (
            ("manifest", self._check_manifest),
            ("manifest signature", self._check_signature),
            ("entry", self._check_entry),
        ):
            with Check(self.report, name):
                check()

    def _check_entry(self) -> None:
        pack_keys = [
            Key.parse(line)
            for line in read_file(self.source, "log.vkey").decode().split("\n")
            if line
        ]
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        index, path, note = parse_proof(read_file(self.source, "entry.tlog-proof"))
        keys = trusted_keys or pack_keys
        checkpoint = check_checkpoint(
            self.report, note, keys, self.trust.policy, pinned=bool(trusted_keys)
        )
        raw = read_file(self.source, "entry.json")
        if compute_inclusion_root(index, checkpoint.size, leaf_hash(raw), path) != checkpoint.root:
            raise CheckFailed(f"entry.json is not entry {index} of this log.")
        self._compare_with_entry(
            parse_entry(raw), parse_json(read_file(self.source, "receipt.json"))
        )

    def _compare_with_entry(self, entry: dict[str, Any], stated: dict[str, Any]) -> None:
        if stated.get("receipt") != "gatehouse.erasure-receipt/v1":
            raise CheckFailed("receipt.json has an unsupported version.")
        body = entry["body"]
        if body.get("type") != "audit.erased":
            raise CheckFailed(
                f"The entry has the type {body.get('type')!r:.60} and does not record an erasure."
            )
        data = body["data"]
        listing = read_file(self.source, "commitments.jsonl", 64 * MAX_READ_BYTES)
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
                raise CheckFailed(f"The receipt does not match the log entry: {label}.")
        self.report.ok(
            "entry",
            f"The log records that the data of {data['subject_id']} was erased at {entry['at']}, "
            f"and that the {data['commitments']} commitments listed in the receipt can no longer "
            "be opened.",
        )
        self.report.limit("entry", "A receipt cannot prove that no copy of the key or data exists.")
