"""Merkle tree hashes and proofs (RFC 6962), and the tile layout (C2SP tlog-tiles)."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence

from audit.verify.src.errors import CheckFailed

HASH_SIZE = 32
TILE_WIDTH = 256
EMPTY_ROOT = hashlib.sha256(b"").digest()


def leaf_hash(entry: bytes) -> bytes:
    """Return ``SHA-256(0x00 || entry)``."""
    return hashlib.sha256(b"\x00" + entry).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return ``SHA-256(0x01 || left || right)``."""
    return hashlib.sha256(b"\x01" + left + right).digest()


def compute_inclusion_root(index: int, size: int, leaf: bytes, path: Sequence[bytes]) -> bytes:
    """Compute the root hash from an inclusion proof (RFC 9162, section 2.1.3.2)."""
    if not 0 <= index < size:
        raise CheckFailed(f"A tree of size {size} has no leaf {index}.")
    if any(len(sibling) != HASH_SIZE for sibling in path):
        raise CheckFailed(f"Each hash in the proof must have {HASH_SIZE} bytes.")
    position, last, node = index, size - 1, leaf
    for sibling in path:
        if last == 0:
            raise CheckFailed("The proof is too long.")
        if position & 1 or position == last:
            node = node_hash(sibling, node)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            node = node_hash(node, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise CheckFailed("The proof is too short.")
    return node


def compute_tile_root(data: bytes) -> bytes:
    """Return the root over 256 hashes."""
    sha256 = hashlib.sha256
    nodes = [
        sha256(b"\x01" + data[offset : offset + 2 * HASH_SIZE]).digest()
        for offset in range(0, len(data), 2 * HASH_SIZE)
    ]
    while len(nodes) > 1:
        pairs = iter(nodes)
        nodes = [sha256(b"\x01" + left + right).digest() for left, right in zip(pairs, pairs)]
    return nodes[0]


def compute_frontier(hashes: Iterable[bytes]) -> list[bytes]:
    """Return the roots of the maximal perfect subtrees over up to 255 hashes, left to right."""
    stack: list[bytes] = []
    for size, node in enumerate(hashes):
        bits = size
        while bits & 1:
            node = node_hash(stack.pop(), node)  # noqa: PLW2901 -- moves up the tree
            bits >>= 1
        stack.append(node)
    return stack


def fold_subtrees(nodes: Sequence[bytes]) -> bytes:
    """Combine perfect subtrees of decreasing size into their root hash."""
    if not nodes:
        return EMPTY_ROOT
    root = nodes[-1]
    for left in reversed(nodes[:-1]):
        root = node_hash(left, root)
    return root


def tile_path(level: int | str, index: int, width: int = TILE_WIDTH) -> str:
    """Return a tile's path relative to the log's prefix."""
    groups = [f"{index % 1000:03d}"]
    rest = index // 1000
    while rest:
        groups.insert(0, f"x{rest % 1000:03d}")
        rest //= 1000
    return f"tile/{level}/{'/'.join(groups)}" + ("" if width == TILE_WIDTH else f".p/{width}")


def decode_bundle(bundle: bytes) -> list[bytes]:
    entries, offset, end = [], 0, len(bundle)
    while offset + 2 <= end:
        stop = offset + 2 + (bundle[offset] << 8 | bundle[offset + 1])
        entries.append(bundle[offset + 2 : stop])
        offset = stop
    if offset != end:
        raise CheckFailed("An entry bundle is truncated.")
    return entries
