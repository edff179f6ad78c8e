"""Consistency proofs between two checkpoints (RFC 6962)."""

from __future__ import annotations

from collections.abc import Sequence

from audit.verify.src.errors import CheckFailed
from audit.verify.src.merkle import HASH_SIZE, node_hash
from audit.verify.src.notes import Checkpoint


def verify_consistency(before: Checkpoint, current: Checkpoint, path: Sequence[bytes]) -> None:
    """Check that a tree extends an earlier tree (RFC 9162, section 2.1.4.2)."""
    if before.size == current.size and before.root == current.root and not path:
        return
    if (
        not path
        or not 0 < before.size < current.size
        or any(len(node) != HASH_SIZE for node in path)
    ):
        raise CheckFailed(
            f"The proof is not valid for the tree sizes {before.size} and {current.size}."
        )
    # If the earlier tree is perfect, the proof omits its root, which is the first node.
    first, *rest = path if before.size & (before.size - 1) else [before.root, *path]
    position, last = before.size - 1, current.size - 1
    while position & 1:
        position, last = position >> 1, last >> 1
    if _compute_consistency_roots(position, last, first, rest) != (before.root, current.root):
        raise CheckFailed("The proof does not match the root hashes.")


def _compute_consistency_roots(
    position: int, last: int, first: bytes, rest: Sequence[bytes]
) -> tuple[bytes, bytes]:
    earlier = later = first
    for sibling in rest:
        if last == 0:
            raise CheckFailed("The proof is too long.")
        if position & 1 or position == last:
            earlier, later = node_hash(sibling, earlier), node_hash(sibling, later)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            later = node_hash(later, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise CheckFailed("The proof is too short.")
    return earlier, later
