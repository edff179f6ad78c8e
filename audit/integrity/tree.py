"""Recompute the Merkle tree from the entries and compare it with the signed and published roots."""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from audit.integrity.entries import LeafRow
from audit.integrity.problems import ProblemCollector
from audit.integrity.published_files import PublishedFilesCheck
from audit.sequencer.validation import find_entry_error
from audit.tlog.merkle import EMPTY_ROOT, MerkleFrontier

CHUNK_SIZE: Final = 1000


@dataclass
class RecomputedTree:
    """The recomputed tree and the number of signed roots that were compared with it."""

    size: int = 0
    root: bytes = EMPTY_ROOT
    frontier: list[bytes] = field(default_factory=list)
    heads: int = 0


class TreeCheck:
    """Verifies leaves in order while recomputing the tree."""

    def __init__(
        self,
        problems: ProblemCollector,
        *,
        heads: dict[int, bytes] | None = None,
        files: PublishedFilesCheck | None = None,
    ) -> None:
        """Start with an empty tree.

        Args:
            problems: Collects the errors.
            heads: Externally known roots, by tree size.
            files: Also compares the published tiles, if given.
        """
        self._problems = problems
        self._known_roots = heads or {}
        self._files = files
        self._frontier = MerkleFrontier()
        self._heads = 0
        self._leaves: list[bytes] = []
        self._entries: list[bytes] = []

    def run(self, entries: Iterable[LeafRow]) -> RecomputedTree:
        expected = 0
        for leaf in entries:
            if leaf.idx != expected:
                self._problems.add(
                    "gap", f"Leaves {expected} to {leaf.idx - 1} are missing from the tree."
                )
            expected = leaf.idx + 1
            self._check_leaf(leaf)
        self._flush()
        tree = self._frontier
        return RecomputedTree(tree.size, tree.root(), tree.hashes, self._heads)

    def _check_leaf(self, leaf: LeafRow) -> None:
        entry = leaf.entry
        if entry is None:
            self._problems.add("missing", f"The event for leaf {leaf.idx} is missing.")
        elif hashlib.sha256(b"\x00" + entry).digest() != leaf.leaf_hash:
            self._problems.add("changed", f"The entry for leaf {leaf.idx} was modified.")
        elif leaf.event_hash != leaf.leaf_hash:
            self._problems.add(
                "hash", f"The hash of the event for leaf {leaf.idx} does not match the tree."
            )
        elif leaf.columns_match is False:
            self._problems.add(
                "columns",
                f"The event columns for leaf {leaf.idx} do not match its entry.",
            )
        elif error := find_entry_error(entry):
            self._problems.add(
                "form",
                f"The entry for leaf {leaf.idx} is malformed and should have been rejected. {error}",
            )
        self._leaves.append(leaf.leaf_hash)
        self._entries.append(entry or b"")
        if leaf.signed_root is not None or leaf.idx + 1 in self._known_roots:
            self._compare(leaf)
        elif len(self._leaves) >= CHUNK_SIZE:
            self._flush()

    def _compare(self, leaf: LeafRow) -> None:
        self._flush()
        root, size = self._frontier.root(), leaf.idx + 1
        if leaf.signed_root is not None:
            self._heads += 1
            if leaf.signed_root != root:
                self._problems.add(
                    "signed root",
                    f"The first {size} entries do not match the signed root hash.",
                )
        if self._known_roots.get(size, root) != root:
            self._problems.add(
                "published root",
                f"The first {size} entries do not match the published root hash.",
            )

    def _flush(self) -> None:
        self._frontier.extend(self._leaves)
        if self._files:
            self._files.add_leaves(self._leaves, self._entries)
        self._leaves.clear()
        self._entries.clear()
