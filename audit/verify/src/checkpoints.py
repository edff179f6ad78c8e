"""Checking checkpoint signatures, witnesses and consistency."""

from __future__ import annotations

from dataclasses import dataclass, field

from audit.verify.src.errors import Absent, Refused
from audit.verify.src.notes import ED25519, Checkpoint, Key, Note
from audit.verify.src.report import Report
from audit.verify.src.tree import Tree
from audit.verify.src.witness_policy import Policy


@dataclass
class Trust:
    """What the caller brought along; whatever is missing is taken from what is checked.

    Attributes:
        forms: look at every entry of a whole log, not only at those of a pack's lists and samples.
    """

    log_keys: list[Key] = field(default_factory=list)
    policy: Policy | None = None
    signers: bytes | None = None
    earlier: bytes | None = None
    forms: bool = False


def check_checkpoint(
    report: Report, raw: bytes, keys: list[Key], policy: Policy | None, *, pinned: bool
) -> Checkpoint:
    """Check a checkpoint's signatures and, by a policy, its cosignatures."""
    note = Note.of(raw)
    seen = Checkpoint.of_text(note.text)
    witnesses = list(policy.witnesses.values()) if policy else []
    signed = note.signed_by([*keys, *witnesses])
    logs = [key for key, _ in signed if key in keys]
    if not logs:
        names = ", ".join(map(str, keys)) or "none was given"
        raise Refused(f"The checkpoint is not signed by a key that is trusted here ({names}).")
    # A cosigner has a name of its own, and its signature says whose checkpoint it is over.
    for key in logs:
        if key.type == ED25519 and key.name != seen.origin:
            raise Refused(f"The checkpoint is of the log {seen.origin}, and signed by {key}.")
    said = f"{seen.origin} had {seen.size} entries under the root {seen.root.hex()}"
    report.ok("checkpoint", f"{said}; signed by {', '.join(map(str, logs))}.")
    if not pinned:
        report.limit(
            "checkpoint",
            "The log's key came with what it signs: compare it with the one that the operator published, "
            f"or give it as --log-key. It is {logs[0]}.",
        )
    _check_witnesses(report, policy, [(key, time) for key, time in signed if key in witnesses])
    return seen


def _check_witnesses(
    report: Report, policy: Policy | None, cosigned: list[tuple[Key, int | None]]
) -> None:
    cosigned = [(key, time) for key, time in cosigned if time is not None]
    names = ", ".join(f"{key.name} at {time}" for key, time in cosigned)
    if policy is None or policy.quorum == "none":
        seen = f" Cosigned by {names}." if names else ""
        report.limit(
            "witnesses",
            "No policy asks for witnesses, so nothing here shows that others saw the same log, or that it "
            f"is as old as it says.{seen}",
        )
    elif policy.is_met_by([key for key, _ in cosigned]):
        report.ok("witnesses", f"The quorum {policy.quorum} saw this checkpoint: {names}.")
    else:
        raise Refused(
            f"The policy asks for the quorum {policy.quorum}; cosigned by {names or 'nobody'}."
        )


def check_earlier(
    report: Report, raw: bytes, keys: list[Key], now: Checkpoint, tree: Tree, *, whole: bool
) -> None:
    """Check that the tree continues a checkpoint that the caller kept; a pack is as old as its request."""
    note = Note.of(raw)
    before = Checkpoint.of_text(note.text)
    if not note.signed_by(keys):
        raise Refused("The earlier checkpoint is not signed by a key that is trusted here.")
    if before.origin != now.origin:
        raise Refused(f"The earlier checkpoint is of another log, {before.origin}.")
    if before.size > now.size:
        if whole:
            raise Refused(f"The log shrank: it had {before.size} entries, and now {now.size}.")
        raise Absent(
            f"The checkpoint that you kept is newer than the pack: it has {before.size} entries, the pack's "
            f"{now.size}. Whether the log continues the pack's, a copy of the log shows: verify that "
            "with the pack's log/checkpoint as --earlier."
        )
    if tree.root_at(before.size) != before.root:
        raise Refused(
            f"The first {before.size} entries are others than the earlier checkpoint says: "
            "the log was rewritten, or there are two of it."
        )
    report.ok("earlier checkpoint", f"This log continues the one of {before.size} entries.")
