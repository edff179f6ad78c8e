"""Extend the signed tree to the database's tree head by rehashing the entries."""

import json
from pathlib import Path
from typing import Any, Final

from audit.publishing.paths import LogPath
from audit.publishing.store import Staging, create_staging, remove_partial_tiles
from audit.signer.database import Connection, TreeHead, iter_entry_chunks
from audit.signer.errors import LogMismatch
from audit.signer.state import SignerState
from audit.tlog.keys import VerifierKey
from audit.tlog.merkle import HASH_SIZE, leaf_hash
from audit.tlog.tiles import TILE_WIDTH, Tile, TreeEdge, encode_bundle, iter_tiles

_KEY_ROTATED_EVENT: Final = "audit.key_rotated"


class TreeExtension:
    """Recomputes leaves from entries and stages the resulting tiles."""

    def __init__(self, state: SignerState, head: TreeHead, directory: LogPath) -> None:
        """Prepare to extend the signed ``state`` to ``head``."""
        self._state = state
        self._head = head
        self._directory = directory
        self._edge: TreeEdge = state.edge.copy()
        # The last partial bundle is rewritten, so its entries are read again.
        self._next = state.size - state.size % TILE_WIDTH
        self._signed = list(state.edge.levels[0]) if state.edge.levels else []
        self._bundle: list[bytes] = []
        self._bundle_index = self._next // TILE_WIDTH
        self._full: list[Tile] = []
        self._announced: list[str] = []

    def extend_and_publish(self, connection: Connection) -> SignerState:
        """Publish the tiles of the extended tree and return the new, unsaved state.

        Raises:
            LogMismatch: The entries differ from the signed ones or do not match the root.
            OSError: The tiles cannot be written.
            psycopg.Error: The entries cannot be read.
        """
        staging = create_staging(self._directory)
        try:
            for chunk in iter_entry_chunks(connection, self._next, self._head.size):
                self._add_entries([idx for idx, _ in chunk], [entry for _, entry in chunk], staging)
            self._verify_root()
            for tile, data in self._edge.partial_tiles():
                staging.add(tile, data)
            if self._bundle:
                self._stage_bundle(staging)
            staging.publish()
        finally:
            staging.discard()
        remove_partial_tiles(self._directory, self._full)
        announced = dict.fromkeys((*self._state.announced, *self._announced))
        return SignerState(self._state.origin, self._edge, self._state.keys, tuple(announced))

    def _add_entries(self, indexes: list[int], new_entries: list[bytes], staging: Staging) -> None:
        if indexes != list(range(self._next, self._next + len(indexes))):
            raise LogMismatch(
                f"A leaf or entry at or after index {self._next} is missing from the database."
            )
        leaves = [leaf_hash(entry) for entry in new_entries]
        already_signed = max(0, self._state.size - self._next)
        offset = self._next % TILE_WIDTH
        if leaves[:already_signed] != self._signed[offset : offset + already_signed]:
            raise LogMismatch(
                f"One of the entries {self._next} to {self._state.size - 1} of "
                f"{self._state.origin} differs from the signed entry."
            )
        self._next += len(indexes)
        for tile, data in self._edge.extend(leaves[already_signed:]):
            self._stage(tile, data, staging)
        for entry in new_entries:
            self._bundle.append(entry)
            if len(self._bundle) == TILE_WIDTH:
                self._stage_bundle(staging)
        self._announced += [
            key for entry in new_entries[already_signed:] if (key := parse_announced_key(entry))
        ]

    def _stage_bundle(self, staging: Staging) -> None:
        tile = Tile(None, self._bundle_index, len(self._bundle))
        self._stage(tile, encode_bundle(self._bundle), staging)
        self._bundle, self._bundle_index = [], self._bundle_index + 1

    def _stage(self, tile: Tile, data: bytes, staging: Staging) -> None:
        staging.add(tile, data)
        if tile.is_full:
            self._full.append(tile)

    def _verify_root(self) -> None:
        grown = (self._edge.size, self._edge.root())
        if grown != (self._head.size, self._head.root):
            raise LogMismatch(
                f"The entries of {self._state.origin} in the database do not match the stored "
                f"root hash at size {self._head.size}. Entries or leaves were modified after "
                "sequencing."
            )


def repair_tiles(
    connection: Connection, state: SignerState, incarnation: int, directory: LogPath
) -> bool:
    """Rewrite all tiles if any is missing or truncated, and return whether they were rewritten.

    Raises:
        LogMismatch: The entries do not match the signed root.
        OSError: The tiles cannot be written.
        psycopg.Error: The entries cannot be read.
    """
    if _are_tiles_intact(directory, state.size):
        return False
    signed = TreeHead(state.origin, incarnation, state.size, state.edge.root())
    TreeExtension(SignerState(state.origin, TreeEdge()), signed, directory).extend_and_publish(
        connection
    )
    return True


def _are_tiles_intact(directory: LogPath, size: int) -> bool:
    if not isinstance(directory, Path):
        # One listing is much faster than a request per tile.
        sizes = {f"tile/{file.name}": file.size for file in (directory / "tile").iter_files()}
        return all(_has_valid_length(tile, sizes.get(tile.path, 0)) for tile in iter_tiles(size))
    try:
        return all(
            _has_valid_length(tile, (directory / tile.path).stat().st_size)
            for tile in iter_tiles(size)
        )
    except FileNotFoundError, NotADirectoryError:
        return False


def _has_valid_length(tile: Tile, length: int) -> bool:
    """Return whether a tile has its expected length, or a bundle its minimum length."""
    if tile.level is None:
        return length > 2 * tile.width
    return length == HASH_SIZE * tile.width


def parse_announced_key(entry: bytes) -> str | None:
    """Return the valid verifier key that an entry announces, or None."""
    if _KEY_ROTATED_EVENT.encode() not in entry:
        return None
    try:
        body: dict[str, Any] = json.loads(entry)["body"]
        return (
            str(VerifierKey.parse(body["data"]["vkey"]))
            if body["type"] == _KEY_ROTATED_EVENT
            else None
        )
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        # Anyone with the application's database credentials can write such an entry, so it must not
        # crash the signer.
        return None
