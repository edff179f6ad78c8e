"""Evidence pack checks: sampled change requests."""

from __future__ import annotations

import base64
import hashlib
from collections import Counter, defaultdict
from contextlib import closing
from typing import Any

from audit.verify.src.checkpoints import check_checkpoint
from audit.verify.src.entries import entry_of
from audit.verify.src.errors import Refused
from audit.verify.src.events import Event, blocks_of
from audit.verify.src.log import proof_of
from audit.verify.src.merkle import leaf_hash, root_of_inclusion
from audit.verify.src.notes import Checkpoint, Note
from audit.verify.src.pack_files import CHANGES, PackFiles
from audit.verify.src.parsing import json_of, number_of, of_base64
from audit.verify.src.report import Check, Report
from audit.verify.src.rows import rows_of
from audit.verify.src.sources import hashes_of, read


class SampleChecks(PackFiles):
    """Checks the selection, proofs, disclosures and attachments of the samples."""

    def _samples(self) -> None:
        samples: dict[str, list[str]] = defaultdict(list)
        for name in self.source.names():
            if name.startswith("samples/"):
                samples[name.split("/")[1]].append(name)
        with Check(self.report, "samples"):
            self._are_those_wanted(set(samples))
        totals: Counter[str] = Counter()
        for label in sorted(samples):
            with Check(self.report, f"sample {label}"):
                totals += self._sample(label, sorted(samples[label]))
        wrong = [label for label in samples if self.report.is_wrong(f"sample {label}")]
        if samples and not wrong and not self.report.is_wrong("samples"):
            self.report.ok(
                "samples",
                f"{len(samples)} samples: {totals['proofs']} inclusion proofs match the "
                f"checkpoint; {totals['disclosures']} names and texts match their commitments; "
                f"{totals['attachments']} attachments match the hashes in the entries.",
            )
        if totals["erased"]:
            self.report.limit(
                "samples", f"{totals['erased']} names and texts were erased or withheld."
            )

    def _are_those_wanted(self, present: set[str]) -> None:
        """Repeat the sample selection: the named changes, or those with the lowest hash of root and label."""
        selection = self.scope["samples"]
        if "named" in selection:
            expected = {f"CR-{number}" for number in selection["named"]}
        else:
            root = self._signed_checkpoint().root
            rows = rows_of(self.source, CHANGES)
            labels = [row["change_request"] for row in rows if row["first_leaf"]]
            labels.sort(key=lambda label: hashlib.sha256(root + label.encode()).digest())
            expected = set(labels[: selection["drawn"]])
        if present != expected:
            difference = ", ".join(sorted(present ^ expected)[:5])
            raise Refused(f"The samples differ from the expected selection: {difference}.")

    def _sample(self, label: str, names: list[str]) -> Counter[str]:
        entries = self._proved(label, names)
        self._same_events(label, entries)
        number = number_of(label.removeprefix("CR-"))
        change = self.story.changes.get(number)
        own = [entry for entry in entries.values() if entry["s"] == f"change-request/{number}"]
        if f"change-request/{number}" not in self.story.flawed and (
            change is None or len(own) != change.events
        ):
            self.report.wrong(
                f"sample {label}",
                f"The sample has only {len(own)} of the change request's entries.",
            )
        counts = Counter(proofs=len(entries))
        counts += self._disclosed(label, entries)
        counts += self._attached(label, names, entries)
        return counts

    def _proved(self, label: str, names: list[str]) -> dict[str, dict[str, Any]]:
        """Verify a sample's inclusion proofs and return its entries by ID."""
        base = f"samples/{label}/"
        entries = {}
        proofs = {name for name in names if name.startswith(f"{base}proofs/")}
        for name in names:
            if not name.startswith(f"{base}entries/"):
                continue
            uid = name[len(base) + len("entries/") :].removesuffix(".json")
            proof = f"{base}proofs/{uid}.tlog-proof"
            proofs.discard(proof)
            raw = read(self.source, name)
            self._prove(read(self.source, proof), raw)
            entry = entries[uid] = entry_of(raw)
            if entry["id"] != uid:
                raise Refused(f"{name} contains the entry {entry['id']!r:.60}.")
        if proofs:
            raise Refused(f"{min(proofs)} has no entry.")
        return entries

    def _prove(self, proof: bytes, entry: bytes) -> None:
        index, path, note = proof_of(proof)
        checkpoint = self._signed_checkpoint()
        # A different checkpoint could belong to a hidden fork signed with the same key.
        if Checkpoint.of_text(Note.of(note).text) != checkpoint:
            raise Refused(f"The proof for entry {index} uses a different checkpoint than the pack.")
        self._holds_alone(index, note)
        if root_of_inclusion(index, checkpoint.size, leaf_hash(entry), path) != checkpoint.root:
            raise Refused(f"The proof for entry {index} does not match the root hash.")

    def _holds_alone(self, index: int, note: bytes) -> None:
        """Check the proof's own signatures, because it may be shared without the pack."""
        if note in self.notes:
            return
        try:
            check_checkpoint(Report(), note, self.keys, self.policy, pinned=True)
        except Refused as error:
            raise Refused(f"The proof for entry {index} is not valid on its own: {error}") from None
        self.notes.add(note)

    def _same_events(self, label: str, entries: dict[str, dict[str, Any]]) -> None:
        with closing(self.source.open(f"samples/{label}/events.jsonl")) as stream:
            lines = [line for block in blocks_of(stream) for line in block.split(b"\n")]
        uids = [Event.of_line(line).uid for line in lines]
        if sorted(uids) != sorted(entries):
            raise Refused("The sample's events.jsonl does not match its entries folder.")
        listed = [row["event"] for row in rows_of(self.source, f"samples/{label}/timeline.csv")]
        if listed != uids:
            raise Refused("The sample's timeline does not match its entries.")

    def _disclosed(self, label: str, entries: dict[str, dict[str, Any]]) -> Counter[str]:
        disclosures = json_of(read(self.source, f"samples/{label}/disclosures.json"))
        counts: Counter[str] = Counter()
        for uid, values in disclosures.items():
            commitments = entries[uid]["body"].get("private", {}) if uid in entries else {}
            for name, (salt, value) in values.items():
                salted = of_base64(salt) + name.encode() + b"\x00" + value.encode()
                digest = base64.urlsafe_b64encode(hashlib.sha256(salted).digest())
                if digest.decode().rstrip("=") != commitments.get(name):
                    raise Refused(
                        f"{name!r:.60} of the event {uid:.60} does not match its commitment."
                    )
                counts["disclosures"] += 1
        for uid, entry in entries.items():
            missing = entry["body"].get("private", {}).keys() - disclosures.get(uid, {}).keys()
            counts["erased"] += len(missing)
        return counts

    def _attached(
        self, label: str, names: list[str], entries: dict[str, dict[str, Any]]
    ) -> Counter[str]:
        stated = [
            (entry["body"].get("data") or {}).get("sha256")
            for entry in entries.values()
            if entry["body"].get("type") == "releases.evidence_added"
        ]
        counts: Counter[str] = Counter()
        base = f"samples/{label}/attachments/"
        for name in names:
            if name.startswith(base):
                digest = name[len(base) :]
                if digest not in stated:
                    raise Refused(f"No entry in the sample refers to the attachment {digest:.80}.")
                if hashes_of(self.path, [name])[0][1] != digest:
                    raise Refused(f"The attachment {digest:.80} does not match its hash.")
                counts["attachments"] += 1
        return counts
