"""Consistency proofs between two checkpoints (RFC 6962)."""

from __future__ import annotations

from collections.abc import Sequence

from audit.verify.src.errors import Refused
from audit.verify.src.merkle import HASH, node_hash
from audit.verify.src.notes import Checkpoint


def require_continued(before: Checkpoint, now: Checkpoint, path: Sequence[bytes]) -> None:
    """Check that a tree continues an earlier one (RFC 9162, section 2.1.4.2)."""
    if before.size == now.size and before.root == now.root and not path:
        return
    if not path or not 0 < before.size < now.size or any(len(each) != HASH for each in path):
        raise Refused(f"It leads from no tree of {before.size} entries to one of {now.size}.")
    # A perfect earlier tree is its own first node, and the proof leaves it out.
    first, *rest = path if before.size & (before.size - 1) else [before.root, *path]
    here, last = before.size - 1, now.size - 1
    while here & 1:
        here, last = here >> 1, last >> 1
    if _roots_of_consistency(here, last, first, rest) != (before.root, now.root):
        raise Refused("It leads to other roots.")


def _roots_of_consistency(
    here: int, last: int, first: bytes, rest: Sequence[bytes]
) -> tuple[bytes, bytes]:
    earlier = later = first
    for sibling in rest:
        if last == 0:
            raise Refused("It is longer than the tree is high.")
        if here & 1 or here == last:
            earlier, later = node_hash(sibling, earlier), node_hash(sibling, later)
            while here and not here & 1:
                here, last = here >> 1, last >> 1
        else:
            later = node_hash(later, sibling)
        here, last = here >> 1, last >> 1
    if last != 0:
        raise Refused("It ends below the root.")
    return earlier, later
