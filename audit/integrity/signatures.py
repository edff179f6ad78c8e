"""Verify checkpoint signatures, witness cosignatures and timestamps."""

from collections.abc import Iterable, Sequence
from typing import Final

from audit.anchors.tokens import InvalidTimestamp, TimestampVerifier
from audit.integrity.problems import ProblemCollector
from audit.models import Anchor, Checkpoint, Cosignature, Quorum, Tree
from audit.tlog import checkpoints
from audit.tlog.errors import TlogError
from audit.tlog.keys import VerifierKey
from audit.tlog.notes import Note, Signature, VerifiedSignature, open_checkpoint
from audit.tlog.policy_file import Policy

CHUNK_SIZE: Final = 1000


def check_checkpoints(tree: Tree, keys: Sequence[VerifierKey], problems: ProblemCollector) -> None:
    """Check that every checkpoint is validly signed, matches its row and fits in the tree."""
    for row in Checkpoint.objects.filter(origin=tree.origin).order_by("size").iterator(CHUNK_SIZE):
        if row.size > tree.size:
            problems.add(
                "ahead",
                f"A signed checkpoint covers {row.size} entries, but the tree has only {tree.size}.",
            )
        try:
            signed, _, _ = open_checkpoint(row.note.encode(), keys)
        except TlogError as error:
            problems.add("signature", f"The checkpoint at size {row.size} is invalid: {error}")
            continue
        if signed != checkpoints.Checkpoint(row.origin, row.size, bytes(row.root)):
            problems.add(
                "row", f"The checkpoint at size {row.size} does not match its database row."
            )


def check_cosignatures(tree: Tree, policy: Policy | None, problems: ProblemCollector) -> None:
    """Check the cosignatures of the policy's witnesses and the latest quorum."""
    keys = policy.witness_keys if policy else []
    rows = Cosignature.objects.filter(checkpoint__origin=tree.origin).select_related("checkpoint")
    for row in rows.order_by("pk").iterator(CHUNK_SIZE):
        try:
            _verify_cosignatures(row.checkpoint, [row], keys)
        except TlogError as error:
            problems.add(
                "cosignature",
                f"The cosignature of {row.name} at size {row.checkpoint.size} is invalid: {error}",
            )
    if policy:
        _check_quorums(tree, policy, problems)


def _check_quorums(tree: Tree, policy: Policy, problems: ProblemCollector) -> None:
    # Check only the latest quorum, because older ones may have been met under a different policy.
    newest = Quorum.objects.filter(checkpoint__origin=tree.origin).order_by("-checkpoint__size")
    for quorum in newest.select_related("checkpoint")[:1]:
        lines = quorum.checkpoint.cosignatures.all()
        try:
            verified = _verify_cosignatures(quorum.checkpoint, lines, policy.witness_keys)
        except TlogError:
            continue  # already reported by check_cosignatures()
        if not policy.is_satisfied_by([signature.key for signature in verified]):
            problems.add(
                "quorum",
                f"The checkpoint at size {quorum.checkpoint.size} is marked as witnessed, but its "
                "cosignatures do not satisfy the witness policy.",
            )


def _verify_cosignatures(
    checkpoint: Checkpoint, rows: Iterable[Cosignature], keys: Iterable[VerifierKey]
) -> list[VerifiedSignature]:
    """Verify and return the cosignatures made with known keys.

    Raises:
        TlogError: A signature is malformed or invalid.
    """
    text = Note.parse(checkpoint.note.encode()).text
    known_keys = list(keys)
    verified = []
    for row in rows:
        signature = Signature.from_line(row.line.removesuffix("\n"))
        verified += [
            VerifiedSignature(key, key.verify(text, signature.payload))
            for key in known_keys
            if signature.is_by(key)
        ]
    return verified


def check_trusted_timestamps(
    tree: Tree, verifier: TimestampVerifier | None, problems: ProblemCollector
) -> None:
    """Check that every timestamp covers its checkpoint and chains to a trusted root."""
    if verifier is None:
        return
    rows = Anchor.objects.filter(checkpoint__origin=tree.origin).select_related("checkpoint")
    for row in rows.order_by("pk").iterator(CHUNK_SIZE):
        text = Note.parse(row.checkpoint.note.encode()).text
        try:
            verifier.verify(bytes(row.token), text.encode())
        except InvalidTimestamp as error:
            problems.add("anchor", f"Timestamp at size {row.checkpoint.size}: {error}")
