"""Sampled changes, included in full with their entries, proofs, names and attachments."""

import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import orjson

from assurance.change_report.row import ReportRow
from assurance.csv_text import build_csv
from assurance.packs.change_summary import describe_sample
from assurance.packs.checkpointed_log import CheckpointedLog
from assurance.packs.entries import iter_sealed_entries
from assurance.packs.errors import PackBuildError
from assurance.packs.omissions import EXPLANATIONS, OmissionReason, find_omission_reason
from assurance.packs.population import PopulationSource
from assurance.packs.recorded_change import ReconstructedChangeRequest, reconstruct_change
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive
from audit.entries.sealed_entry import SealedEntry
from audit.parts import get_facts_section
from audit.privacy.disclosures import DISCLOSURES_SQL, decrypt_disclosure_rows
from audit.reading.descriptions import describe_entry_body
from releases.errors import EvidenceLost
from releases.evidence.storage import has_evidence_file, open_evidence_file

_WITHHELD: Final = frozenset({"address"})
"""Private fields that packs omit. Auditing a change does not require IP addresses."""

_OF_STREAMS: Final = """
SELECT l.idx FROM audit_event e JOIN audit_leaf l ON l.event_id = e.id
WHERE e.stream = ANY(%(streams)s) AND l.idx < %(size)s ORDER BY l.idx
"""
TIMELINE_COLUMNS: Final = (
    "leaf_index", "event", "at", "actor", "actor_name", "type", "outcome", "sentence", "leaf_hash",
)  # fmt: skip
"""The columns of a sample's timeline."""


_SHA256: Final = re.compile(r"[0-9a-f]{64}")


@dataclass(frozen=True)
class SampledChange:
    """A sampled change with its entries and its disclosed private values by event."""

    change: ReconstructedChangeRequest
    entries: Sequence[SealedEntry]
    disclosed: Mapping[str, Mapping[str, Sequence[str]]]
    omitted: Mapping[str, OmissionReason]
    """The attachments that are not in the pack, by digest."""
    report_row: ReportRow | None = None
    model_facts: Sequence[tuple[str, str]] = ()

    @property
    def facts(self) -> Sequence[tuple[str, str]]:
        """Labeled values from the change report, then about the change's models."""
        return [*describe_sample(self.report_row), *self.model_facts] if self.report_row else ()


def select_samples(numbers: Sequence[int], scope: PackScope, root: bytes) -> list[int]:
    """Return the explicitly selected changes, or a sample determined by the root hash.

    The sample is the changes with the lowest SHA-256 of the root and label. It cannot be predicted
    before the events are recorded, and anyone can recompute it.

    Raises:
        PackBuildError: A selected change is not in scope.
    """
    if scope.sampled is not None:
        out_of_scope = sorted(set(scope.sampled) - set(numbers))
        if out_of_scope:
            raise PackBuildError(
                f"Cannot sample CR-{out_of_scope[0]} because it is not in the pack's scope."
            )
        return list(scope.sampled)
    ranked = sorted(numbers, key=lambda number: hashlib.sha256(root + b"CR-%d" % number).digest())
    return sorted(ranked[: scope.samples])


def get_sample_streams(
    snapshot: DatabaseSnapshot,
    sources: Sequence[PopulationSource],
    numbers: Sequence[int],
    scope: PackScope,
) -> dict[int, list[str]]:
    """Return the streams to include in each change's sample."""
    streams_by_change: dict[int, list[str]] = {number: [] for number in numbers}
    parameters = {**scope.parameters, "numbers": list(numbers)}
    for source in sources:
        if source.streams:
            for number, stream, in_sample in snapshot.rows(source.streams, parameters):
                if in_sample and number in streams_by_change:
                    streams_by_change[number].append(stream)
    return streams_by_change


def add_sample(
    archive: PackZipArchive,
    snapshot: DatabaseSnapshot,
    log: CheckpointedLog,
    report_row: ReportRow,
    streams: Sequence[str],
    *,
    diffs: Mapping[str, str],
    model_facts: Sequence[tuple[str, str]],
) -> SampledChange:
    """Add a change's files. ``diffs`` has the paths of its manifest diffs by statement digest."""
    label = f"CR-{report_row.change_request}"
    params = {"streams": list(streams), "size": log.size}
    indexes = [row[0] for row in snapshot.all(_OF_STREAMS, params)]
    entries = list(iter_sealed_entries(snapshot, indexes))
    disclosed = _load_disclosures(snapshot, entries)
    names = {
        uid: {name: pair[1] for name, pair in fields.items()} for uid, fields in disclosed.items()
    }
    change = reconstruct_change(label, entries, names)
    base = f"samples/{label}"
    for sealed in entries:
        archive.add(f"{base}/entries/{sealed.uid}.json", sealed.raw)
        archive.add(f"{base}/proofs/{sealed.uid}.tlog-proof", log.proof(sealed.index))
    archive.add(f"{base}/events.jsonl", b"".join(sealed.line for sealed in entries))
    archive.add(
        f"{base}/timeline.csv",
        build_csv(TIMELINE_COLUMNS, [_build_timeline_row(sealed, names) for sealed in entries]),
    )
    archive.add(f"{base}/disclosures.json", orjson.dumps(disclosed, option=orjson.OPT_SORT_KEYS))
    omitted = _add_attachments(archive, snapshot, base, entries)
    if omitted:
        archive.add(f"{base}/omitted_attachments.json", orjson.dumps(omitted))
    sample = SampledChange(change, entries, disclosed, omitted, report_row, model_facts)
    archive.add(f"{base}/summary.txt", render_sample_summary(sample, diffs).encode())
    return sample


def _load_disclosures(
    snapshot: DatabaseSnapshot, entries: Sequence[SealedEntry]
) -> dict[str, dict[str, Sequence[str]]]:
    """Return the salt and value of each disclosable private field, by event."""
    by_row = {sealed.event_id: sealed.uid for sealed in entries}
    opened = decrypt_disclosure_rows(snapshot.all(DISCLOSURES_SQL, {"ids": list(by_row)}))
    return {
        by_row[event_id]: {
            name: pair for name, pair in opened[event_id].items() if name not in _WITHHELD
        }
        for event_id in sorted(opened)
    }


def _build_timeline_row(
    sealed: SealedEntry, names: Mapping[str, Mapping[str, str]]
) -> Sequence[Any]:
    disclosed = names.get(sealed.uid, {})
    body = sealed.body
    return (
        sealed.index,
        sealed.uid,
        sealed.entry["at"],
        body["actor"]["id"],
        disclosed.get("actor", ""),
        body["type"],
        body.get("outcome", ""),
        describe_entry_body(body, sealed.entry["s"], disclosed),
        sealed.leaf_hash,
    )


def _add_attachments(
    archive: PackZipArchive, snapshot: DatabaseSnapshot, base: str, entries: Sequence[SealedEntry]
) -> dict[str, OmissionReason]:
    """Add the evidence files that the entries refer to. Return why each of the others is omitted."""
    digests = {
        str(get_facts_section(sealed.body, "data").get("sha256"))
        for sealed in entries
        if sealed.body["type"] == "releases.evidence_added"
    }
    omitted = {}
    for digest in sorted(filter(_SHA256.fullmatch, digests)):
        if not has_evidence_file(digest):
            omitted[digest] = find_omission_reason(snapshot, digest)
            if omitted[digest] != OmissionReason.MISSING:  # opening it would log it as lost
                continue
        try:
            with open_evidence_file(digest) as stream:
                archive.copy(f"{base}/attachments/{digest}", stream)
        except EvidenceLost:
            omitted[digest] = find_omission_reason(snapshot, digest)
    return omitted


def render_sample_summary(sample: SampledChange, diffs: Mapping[str, str]) -> str:
    """Return a plain-text summary with the name, time and meaning of each approval."""
    change = sample.change
    lines = [
        f"{change.label}: {change.release} to {change.environment} in {change.project} ({change.kind})",
        f"Content        {change.content_digest}",
        f"Requested by   {change.requester_name or '(erased)'} ({change.requester}), {change.at}",
        f"Reason         {change.reason or '(erased)'}",
        f"Release author {change.sealer or '(not in the pack)'}",
        f"State          {change.state}, {change.last_at}",
        f"Deployed       {change.deployed_at or 'no'}",
        f"Approved first {_format_result(change.approved_first)}",
        *(f"{label:<15}{value}" for label, value in sample.facts),
        (
            f"Entries        {change.events} for the change, {len(sample.entries)} including its "
            "release and artifacts"
        ),
        "",
        "Approvals",
    ]
    for signature in change.signatures:
        lines += [
            f"  {signature.name} ({signature.actor}), {signature.roles or 'no role'}",
            f"    {signature.at}  meaning: {'approval' if signature.decision == 'approved' else 'rejection'}",
            f"    statement {signature.statement_digest}",
            *([f"    {signature.reauthentication_note}"] if signature.reauthentication else []),
            f"    {signature.comment}".rstrip(),
        ]
    for statement, path in diffs.items():
        lines += [
            f"Manifest diff of statement {statement}",
            f"  {path or 'Not included: it was lost, or no key in PRIVACY_KEY decrypts it.'}",
        ]
    lines += [
        f"Attachment {digest} was {EXPLANATIONS[why]}." for digest, why in sample.omitted.items()
    ]
    return "\n".join([*lines, ""])


def _format_result(holds: bool | None) -> str:  # noqa: FBT001 -- a fact, not a switch
    return {True: "yes", False: "NO", None: "not applicable"}[holds]
