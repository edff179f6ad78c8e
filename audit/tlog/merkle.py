"""SHA-256 Merkle trees (RFC 6962, section 2.1): root hashes and proofs.

A perfect subtree is identified by height and index: ``(h, i)`` covers the leaves ``[i·2^h,
(i+1)·2^h)``.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from audit.tlog.errors import InvalidProof

HASH_SIZE: Final = 32
EMPTY_ROOT: Final = hashlib.sha256(b"").digest()

NodeLookup = Callable[[int, int], bytes]
"""Returns the hash of the perfect subtree at a height and index."""


def leaf_hash(entry: bytes) -> bytes:
    """Return ``SHA-256(0x00 || entry)``."""
    return hashlib.sha256(b"\x00" + entry).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return ``SHA-256(0x01 || left || right)``."""
    return hashlib.sha256(b"\x01" + left + right).digest()


def fold_subtrees(perfect: Sequence[bytes]) -> bytes:
    """Combine adjacent perfect subtrees of decreasing size into their root hash."""
    if not perfect:
        return EMPTY_ROOT
    root = perfect[-1]
    for left in reversed(perfect[:-1]):
        root = node_hash(left, root)
    return root


class MerkleFrontier:
    """The roots of a growing tree's maximal perfect subtrees, left to right.

    There is one hash per 1 bit of the size, so always fewer than 64.
    """

    def __init__(self, size: int = 0, hashes: Iterable[bytes] = ()) -> None:
        """Restore a saved frontier.

        Raises:
            ValueError: The number of hashes does not match the size.
        """
        self.size = size
        self.hashes = [bytes(node) for node in hashes]
        if len(self.hashes) != size.bit_count():
            raise ValueError(
                f"A frontier of {len(self.hashes)} hashes is invalid for a tree of size {size}."
            )

    def extend(self, leaves: Iterable[bytes]) -> None:
        """Append leaf hashes."""
        sha256, hashes, size = hashlib.sha256, self.hashes, self.size
        for leaf in leaves:
            node, bits = leaf, size
            while bits & 1:
                node = sha256(b"\x01" + hashes.pop() + node).digest()
                bits >>= 1
            hashes.append(node)
            size += 1
        self.size = size

    def root(self) -> bytes:
        return fold_subtrees(self.hashes)


def compute_root(leaves: Iterable[bytes]) -> bytes:
    """Compute the root hash of a sequence of leaf hashes."""
    frontier = MerkleFrontier()
    frontier.extend(leaves)
    return frontier.root()


def split_into_perfect_subtrees(start: int, end: int) -> list[tuple[int, int]]:
    """Return the perfect subtrees ``(height, index)`` that make up ``[start, end)``, left to right.

    ``start`` must be a multiple of the smallest power of two that is not smaller than the length, as it is
    for every subtree of RFC 6962.
    """
    parts = []
    while start < end:
        height = (end - start).bit_length() - 1
        parts.append((height, start >> height))
        start += 1 << height
    return parts


def subtree_root(start: int, end: int, node: NodeLookup) -> bytes:
    """Return the hash over the leaves ``[start, end)`` of a subtree of RFC 6962."""
    return fold_subtrees(
        [node(height, index) for height, index in split_into_perfect_subtrees(start, end)]
    )


def _split(length: int) -> int:
    """Return the largest power of two smaller than ``length``."""
    return 1 << ((length - 1).bit_length() - 1)


def inclusion_path(index: int, size: int, node: NodeLookup) -> list[bytes]:
    """Return the audit path of a leaf (RFC 6962, section 2.1.1), from the leaf's sibling upwards.

    Raises:
        ValueError: there is no such leaf in a tree of that size.
    """
    if not 0 <= index < size:
        raise ValueError(f"A tree of size {size} has no leaf {index}.")
    path, start, end = [], 0, size
    while end - start > 1:
        middle = start + _split(end - start)
        if index < middle:
            path.append(subtree_root(middle, end, node))
            end = middle
        else:
            path.append(subtree_root(start, middle, node))
            start = middle
    path.reverse()
    return path


def consistency_path(old: int, new: int, node: NodeLookup) -> list[bytes]:
    """Return the consistency proof between two sizes (RFC 6962, section 2.1.2); empty for equal sizes.

    Raises:
        ValueError: the sizes are not ``0 < old <= new``. Nothing can be proved about the empty tree.
    """
    if not 0 < old <= new:
        raise ValueError(f"There is no consistency proof from size {old} to size {new}.")
    path, start, end = [], 0, new
    while old != end:
        middle = start + _split(end - start)
        if old <= middle:
            path.append(subtree_root(middle, end, node))
            end = middle
        else:
            path.append(subtree_root(start, middle, node))
            start = middle
    if start:
        path.append(subtree_root(start, end, node))
    path.reverse()
    return path


def check_inclusion(index: int, size: int, leaf: bytes, path: Sequence[bytes], root: bytes) -> None:
    """Verify an inclusion proof (RFC 9162, 2.1.3.2).

    Raises:
        InvalidProof: The proof does not place the leaf at this index in the tree.
    """
    _require_hashes(leaf, root, *path)
    if not 0 <= index < size:
        raise InvalidProof(f"A tree of size {size} has no leaf {index}.")
    node = leaf
    for sibling, is_left in _walk_path("inclusion", index, size - 1, path):
        node = node_hash(sibling, node) if is_left else node_hash(node, sibling)
    if node != root:
        raise InvalidProof("The inclusion proof does not match the root hash.")


def check_consistency(
    old: int, new: int, path: Sequence[bytes], old_root: bytes, new_root: bytes
) -> None:
    """Verify that the tree of size ``new`` extends the tree of size ``old`` (RFC 9162, 2.1.4.2).

    Raises:
        InvalidProof: The proof is invalid or ``old`` is 0.
    """
    _require_hashes(old_root, new_root, *path)
    if not 0 < old <= new:
        raise InvalidProof(f"There is no consistency proof from size {old} to size {new}.")
    if old == new:
        if path or old_root != new_root:
            raise InvalidProof(
                "Trees of equal size must have the same root hash and an empty proof."
            )
        return
    if not path:
        raise InvalidProof("The consistency proof is empty.")
    # If the old tree is perfect, the proof omits its root, which is the first node.
    first, *rest = path if old & (old - 1) else [old_root, *path]
    height = (old & -old).bit_length() - 1  # of the old tree's last perfect subtree
    position, last = (old - 1) >> height, (new - 1) >> height
    from_old = from_new = first
    for sibling, is_left in _walk_path("consistency", position, last, rest):
        if is_left:
            from_old, from_new = node_hash(sibling, from_old), node_hash(sibling, from_new)
        else:
            from_new = node_hash(from_new, sibling)
    if (from_old, from_new) != (old_root, new_root):
        raise InvalidProof("The consistency proof does not match the root hashes.")


def _walk_path(
    kind: str, position: int, last: int, path: Sequence[bytes]
) -> Iterator[tuple[bytes, bool]]:
    """Yield each hash in a path and whether it is a left sibling. The path must end at the root."""
    for sibling in path:
        if last == 0:
            raise InvalidProof(f"The {kind} proof is too long.")
        is_left = bool(position & 1) or position == last
        yield sibling, is_left
        # A rightmost node without a sibling moves up unchanged.
        while is_left and position and not position & 1:
            position, last = position >> 1, last >> 1
        position, last = position >> 1, last >> 1
    if last != 0:
        raise InvalidProof(f"The {kind} proof is too short.")


def _require_hashes(*hashes: bytes) -> None:
    if any(len(node) != HASH_SIZE for node in hashes):
        raise InvalidProof(f"A hash must have {HASH_SIZE} bytes.")
