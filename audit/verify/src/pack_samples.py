"""Evidence pack checks: sampled change requests."""

from __future__ import annotations

import base64
import hashlib
from collections import Counter, defaultdict
from contextlib import closing
from typing import Any

from audit.verify.src.checkpoints import check_checkpoint
from audit.verify.src.entries import parse_entry
from audit.verify.src.errors import CheckFailed
from audit.verify.src.events import Event, iter_line_blocks
from audit.verify.src.log import parse_proof
from audit.verify.src.merkle import compute_inclusion_root, leaf_hash
from audit.verify.src.notes import Checkpoint, Note
from audit.verify.src.pack_files import CHANGES, PackFiles
from audit.verify.src.parsing import decode_base64, parse_decimal, parse_json
from audit.verify.src.report import Check, Report
from audit.verify.src.rows import read_csv_rows
from audit.verify.src.sources import hash_files, read_file

_OMISSION_LIMITS = {
    "retention": "deleted at the end of the retention period, according to the pack",
    "not_stored": "never stored because the report may contain secrets, according to the pack",
    "unexplained": "the pack does not say why",
}
_DECISION_EVENTS = ("releases.approved", "releases.rejected", "releases.all_rules_met")


def _count_attachments(count: int) -> str:
    return "1 attachment is" if count == 1 else f"{count} attachments are"


class SampleChecks(PackFiles):
    """Checks the selection, proofs, disclosures and attachments of the samples."""

    def _check_samples(self) -> None:
        samples: dict[str, list[str]] = defaultdict(list)
        for name in self.source.names():
            if name.startswith("samples/"):
                samples[name.split("/")[1]].append(name)
        with Check(self.report, "samples"):
            self._check_selection(set(samples))
        totals: Counter[str] = Counter()
        for label in sorted(samples):
            with Check(self.report, f"sample {label}"):
                totals += self._check_sample(label, sorted(samples[label]))
        wrong = [label for label in samples if self.report.has_failed(f"sample {label}")]
        if samples and not wrong and not self.report.has_failed("samples"):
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
        if totals["diffs"]:
            self.report.limit(
                "manifest diffs",
                "Each diff names an approval statement that was approved or rejected. Its text is "
                "covered only by the manifest's signature, because the log has no hash of it.",
            )
        self._report_omissions(totals)

    def _check_validation_reports(self) -> None:
        """Compare the reports in a model's record with the list of validations."""
        if not self.scope.get("model"):
            return
        rows = read_csv_rows(self.source, "population/validations.csv")
        listed = {digest for row in rows for digest in row["documents"].split()}
        names = [
            name for name in self.source.names() if name.startswith("model/validation_reports/")
        ]
        present = {f"sha256:{result[1]}" for result in hash_files(self.path, names)}
        check = "validation reports"
        if present - listed:
            raise CheckFailed("A file in model/validation_reports/ belongs to no validation.")
        if missing := listed - present:
            self.report.unchecked(check, f"{_count_attachments(len(missing))} missing.")
        elif listed:
            self.report.ok(check, f"{len(listed)} files match the hashes of their validations.")
        self.report.limit(
            "model record",
            "The other files in model/, and the choice of the model's change requests, are covered "
            "only by the pack's signature.",
        )

    def _report_omissions(self, totals: Counter[str]) -> None:
        if totals["omitted missing"]:
            self.report.unchecked(
                "attachments",
                f"{_count_attachments(totals['omitted missing'])} missing: the server could not "
                "find an intact file. See each sample's summary.txt, and ask for a new pack.",
            )
        for reason, explanation in _OMISSION_LIMITS.items():
            if count := totals[f"omitted {reason}"]:
                self.report.limit(
                    "attachments", f"{_count_attachments(count)} omitted: {explanation}."
                )

    def _check_selection(self, present: set[str]) -> None:
        """Repeat the sample selection: the named changes, or those with the lowest hash of root and label."""
        selection = self.scope["samples"]
        if "named" in selection:
            expected = {f"CR-{number}" for number in selection["named"]}
        else:
            root = self._signed_checkpoint().root
            rows = read_csv_rows(self.source, CHANGES)
            labels = [row["change_request"] for row in rows if row["first_leaf"]]
            labels.sort(key=lambda label: hashlib.sha256(root + label.encode()).digest())
            expected = set(labels[: selection["drawn"]])
        if present != expected:
            difference = ", ".join(sorted(present ^ expected)[:5])
            raise CheckFailed(f"The samples differ from the expected selection: {difference}.")

    def _check_sample(self, label: str, names: list[str]) -> Counter[str]:
        entries = self._load_proven_entries(label, names)
        self._compare_events(label, entries)
        number = parse_decimal(label.removeprefix("CR-"))
        change = self.history.changes.get(number)
        own = [entry for entry in entries.values() if entry["s"] == f"change-request/{number}"]
        if f"change-request/{number}" not in self.history.flawed and (
            change is None or len(own) != change.events
        ):
            self.report.fail(
                f"sample {label}",
                f"The sample has only {len(own)} of the change request's entries.",
            )
        counts = Counter(proofs=len(entries))
        counts += self._check_disclosures(label, entries)
        counts += self._check_attachments(label, names, entries)
        counts["diffs"] = self._check_manifest_diffs(label, names, own)
        return counts

    def _check_manifest_diffs(self, label: str, names: list[str], own: list[dict[str, Any]]) -> int:
        base = f"samples/{label}/manifest-diffs/"
        decided = [
            (entry["body"].get("data") or {}).get("statement_digest")
            for entry in own
            if entry["body"].get("type") in _DECISION_EVENTS
        ]
        files = [name[len(base) :] for name in names if name.startswith(base)]
        for name in files:
            if f"sha256:{name.removesuffix('.txt')}" not in decided:
                raise CheckFailed(f"No decision in the sample refers to the diff {name:.80}.")
        return len(files)

    def _load_proven_entries(self, label: str, names: list[str]) -> dict[str, dict[str, Any]]:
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
            raw = read_file(self.source, name)
            self._check_proof(read_file(self.source, proof), raw)
            entry = entries[uid] = parse_entry(raw)
            if entry["id"] != uid:
                raise CheckFailed(f"{name} contains the entry {entry['id']!r:.60}.")
        if proofs:
            raise CheckFailed(f"{min(proofs)} has no entry.")
        return entries

    def _check_proof(self, proof: bytes, entry: bytes) -> None:
        index, path, note = parse_proof(proof)
        checkpoint = self._signed_checkpoint()
        # A different checkpoint could belong to a hidden fork signed with the same key.
        if Checkpoint.from_text(Note.parse(note).text) != checkpoint:
            raise CheckFailed(
                f"The proof for entry {index} uses a different checkpoint than the pack."
            )
        self._check_proof_signatures(index, note)
        if (
            compute_inclusion_root(index, checkpoint.size, leaf_hash(entry), path)
            != checkpoint.root
        ):
            raise CheckFailed(f"The proof for entry {index} does not match the root hash.")

    def _check_proof_signatures(self, index: int, note: bytes) -> None:
        """Check the proof's own signatures, because it may be shared without the pack."""
        if note in self.notes:
            return
        try:
            check_checkpoint(Report(), note, self.keys, self.policy, pinned=True)
        except CheckFailed as error:
            raise CheckFailed(
                f"The proof for entry {index} is not valid on its own: {error}"
            ) from None
        self.notes.add(note)

    def _compare_events(self, label: str, entries: dict[str, dict[str, Any]]) -> None:
        with closing(self.source.open(f"samples/{label}/events.jsonl")) as stream:
            lines = [line for block in iter_line_blocks(stream) for line in block.split(b"\n")]
        uids = [Event.from_line(line).uid for line in lines]
        if sorted(uids) != sorted(entries):
            raise CheckFailed("The sample's events.jsonl does not match its entries folder.")
        listed = [
            row["event"] for row in read_csv_rows(self.source, f"samples/{label}/timeline.csv")
        ]
        if listed != uids:
            raise CheckFailed("The sample's timeline does not match its entries.")

    def _check_disclosures(self, label: str, entries: dict[str, dict[str, Any]]) -> Counter[str]:
        disclosures = parse_json(read_file(self.source, f"samples/{label}/disclosures.json"))
        counts: Counter[str] = Counter()
        for uid, values in disclosures.items():
            commitments = entries[uid]["body"].get("private", {}) if uid in entries else {}
            for name, (salt, value) in values.items():
                salted = decode_base64(salt) + name.encode() + b"\x00" + value.encode()
                digest = base64.urlsafe_b64encode(hashlib.sha256(salted).digest())
                if digest.decode().rstrip("=") != commitments.get(name):
                    raise CheckFailed(
                        f"{name!r:.60} of the event {uid:.60} does not match its commitment."
                    )
                counts["disclosures"] += 1
        for uid, entry in entries.items():
            missing = entry["body"].get("private", {}).keys() - disclosures.get(uid, {}).keys()
            counts["erased"] += len(missing)
        return counts

    def _check_attachments(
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
                    raise CheckFailed(
                        f"No entry in the sample refers to the attachment {digest:.80}."
                    )
                if hash_files(self.path, [name])[0][1] != digest:
                    raise CheckFailed(f"The attachment {digest:.80} does not match its hash.")
                counts["attachments"] += 1
        # Packs from earlier releases do not list their omissions.
        listing = f"samples/{label}/omitted_attachments.json"
        reasons = parse_json(read_file(self.source, listing)) if listing in names else {}
        for expected in set(stated):
            if expected and f"{base}{expected}" not in names:
                reason = reasons.get(expected, "unexplained")
                counts[f"omitted {reason if reason in _OMISSION_LIMITS else 'missing'}"] += 1
        return counts
