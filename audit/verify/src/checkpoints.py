"""Checking checkpoint signatures, witnesses and consistency."""

from __future__ import annotations

from dataclasses import dataclass, field

from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.notes import ED25519, Checkpoint, Key, Note
from audit.verify.src.report import Report
from audit.verify.src.tree import Tree
from audit.verify.src.witness_policy import Policy


@dataclass
class TrustRoots:
    """Trust roots supplied by the user. Missing ones are taken from the input being verified.

    Attributes:
        forms: Check that every entry of a full log is canonical, not only listed and sampled ones.
    """

    log_keys: list[Key] = field(default_factory=list)
    policy: Policy | None = None
    signers: bytes | None = None
    earlier: bytes | None = None
    forms: bool = False


def check_checkpoint(
    report: Report, raw: bytes, keys: list[Key], policy: Policy | None, *, pinned: bool
) -> Checkpoint:
    """Verify a checkpoint's signatures and, given a policy, its cosignatures."""
    note = Note.parse(raw)
    checkpoint = Checkpoint.from_text(note.text)
    witnesses = list(policy.witnesses.values()) if policy else []
    signed = note.signed_by([*keys, *witnesses])
    logs = [key for key, _ in signed if key in keys]
    if not logs:
        names = ", ".join(map(str, keys)) or "none was given"
        raise CheckFailed(f"The checkpoint is not signed by a trusted key ({names}).")
    # A cosigning key has its own name, and its signature already covers the log's origin.
    for key in logs:
        if key.type == ED25519 and key.name != checkpoint.origin:
            raise CheckFailed(
                f"The checkpoint belongs to the log {checkpoint.origin} but is signed by {key}."
            )
    summary = f"{checkpoint.origin} had {checkpoint.size} entries with the root hash {checkpoint.root.hex()}"
    report.ok("checkpoint", f"{summary}; signed by {', '.join(map(str, logs))}.")
    if not pinned:
        report.limit(
            "checkpoint",
            "The log's key was taken from the input. Compare it with the operator's published "
            f"key, or pass that key with --log-key. The key is {logs[0]}.",
        )
    _check_witnesses(report, policy, [(key, time) for key, time in signed if key in witnesses])
    return checkpoint


def _check_witnesses(
    report: Report, policy: Policy | None, cosigned: list[tuple[Key, int | None]]
) -> None:
    cosigned = [(key, time) for key, time in cosigned if time is not None]
    names = ", ".join(f"{key.name} at {time}" for key, time in cosigned)
    if policy is None or policy.quorum == "none":
        cosigned_text = f" Cosigned by {names}." if names else ""
        report.limit(
            "witnesses",
            "No policy requires witnesses, so there is no independent proof of the log's "
            f"contents or age.{cosigned_text}",
        )
    elif policy.is_met_by([key for key, _ in cosigned]):
        report.ok(
            "witnesses", f"The witness quorum {policy.quorum} cosigned this checkpoint: {names}."
        )
    else:
        raise CheckFailed(
            f"The witness quorum {policy.quorum} is not met. Cosigned by {names or 'no witness'}."
        )


def check_earlier(
    report: Report, raw: bytes, keys: list[Key], current: Checkpoint, tree: Tree, *, whole: bool
) -> None:
    """Check that the tree extends an earlier checkpoint. A pack may predate that checkpoint."""
    note = Note.parse(raw)
    earlier = Checkpoint.from_text(note.text)
    if not note.signed_by(keys):
        raise CheckFailed("The earlier checkpoint is not signed by a trusted key.")
    if earlier.origin != current.origin:
        raise CheckFailed(f"The earlier checkpoint belongs to a different log, {earlier.origin}.")
    if earlier.size > current.size:
        if whole:
            raise CheckFailed(f"The log shrank from {earlier.size} to {current.size} entries.")
        raise MissingInput(
            f"Your checkpoint ({earlier.size} entries) is newer than the pack ({current.size} "
            "entries). To check consistency, verify a copy of the log and pass the pack's "
            "log/checkpoint with --earlier."
        )
    if tree.root_at(earlier.size) != earlier.root:
        raise CheckFailed(
            f"The first {earlier.size} entries do not match the earlier checkpoint. The log was "
            "rewritten or forked."
        )
    report.ok(
        "earlier checkpoint",
        f"The log is consistent with the earlier checkpoint of {earlier.size} entries.",
    )
