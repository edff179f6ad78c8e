"""Tiles (c2sp.org/tlog-tiles): the tree and its entries as static files, 256 to a file.

A hash tile of level L and index n holds the hashes of the perfect subtrees of height 8·L with the indexes
256·n … 256·n+255; an entry bundle holds the entries themselves. The last of each level may be partial.
"""

import re
import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from audit.tlog.errors import MalformedDocument
from audit.tlog.merkle import HASH_SIZE, MerkleFrontier, compute_root, fold_subtrees

TILE_WIDTH: Final = 256
TILE_HEIGHT: Final = 8
MAX_ENTRY_BYTES: Final = 0xFFFF
ENTRIES_PATH_SEGMENT: Final = "entries"
_LENGTH: Final = struct.Struct(">H")
_PATH: Final = re.compile(
    r"tile/(?P<level>entries|[0-9]|[1-5][0-9]|6[0-3])/"
    r"(?P<index>(?:x[0-9]{3}/){0,6}[0-9]{3})(?:\.p/(?P<width>[1-9][0-9]{0,2}))?"
)


@dataclass(frozen=True)
class Tile:
    """A tile's coordinates. ``level`` is None for an entry bundle, and ``width`` is 256 when full."""

    level: int | None
    index: int
    width: int = TILE_WIDTH

    @property
    def is_full(self) -> bool:
        """Whether the tile has reached its full width."""
        return self.width == TILE_WIDTH

    @property
    def path(self) -> str:
        """The path relative to the log's prefix, such as ``tile/0/x001/234.p/7``."""
        groups = [f"{self.index % 1000:03d}"]
        rest = self.index // 1000
        while rest:
            groups.insert(0, f"x{rest % 1000:03d}")
            rest //= 1000
        level = ENTRIES_PATH_SEGMENT if self.level is None else str(self.level)
        partial = "" if self.is_full else f".p/{self.width}"
        return f"tile/{level}/{'/'.join(groups)}{partial}"

    @classmethod
    def from_path(cls, path: str) -> Tile:
        """Parse a tile path.

        Raises:
            MalformedDocument: The path is not a canonical tile path.
        """
        match = _PATH.fullmatch(path)
        if match is None:
            raise MalformedDocument(f"{path!r:.80} is not a valid tile path.")
        level = None if match["level"] == ENTRIES_PATH_SEGMENT else int(match["level"])
        index = int(match["index"].replace("x", "").replace("/", ""))
        tile = cls(level, index, int(match["width"] or TILE_WIDTH))
        if tile.path != path:
            raise MalformedDocument(f"{path!r:.80} is not a canonical tile path.")
        return tile


def iter_tiles(size: int, *, start: int = 0) -> Iterator[Tile]:
    """Yield a tree's hash tiles and bundles, skipping those that were full at size ``start``."""
    yield from _iter_level_tiles(None, start, size)
    level = 0
    while size:
        yield from _iter_level_tiles(level, start, size)
        start, size, level = start // TILE_WIDTH, size // TILE_WIDTH, level + 1


def _iter_level_tiles(level: int | None, start: int, size: int) -> Iterator[Tile]:
    for index in range(start // TILE_WIDTH, size // TILE_WIDTH):
        yield Tile(level, index)
    if size % TILE_WIDTH:
        yield Tile(level, size // TILE_WIDTH, size % TILE_WIDTH)


def encode_bundle(entries: Iterable[bytes]) -> bytes:
    """Encode entries, each prefixed with its length in two bytes.

    Raises:
        ValueError: An entry exceeds 65,535 bytes.
    """
    parts: list[bytes] = []
    for entry in entries:
        if len(entry) > MAX_ENTRY_BYTES:
            raise ValueError(f"An entry of {len(entry)} bytes does not fit into a bundle.")
        parts += (_LENGTH.pack(len(entry)), entry)
    return b"".join(parts)


def decode_bundle(data: bytes) -> list[bytes]:
    """Decode an entry bundle.

    Raises:
        MalformedDocument: The bundle is truncated or has more than 256 entries.
    """
    entries, offset = [], 0
    while offset < len(data):
        if offset + _LENGTH.size > len(data):
            raise MalformedDocument("The entry bundle is truncated.")
        (length,) = _LENGTH.unpack_from(data, offset)
        offset += _LENGTH.size
        if offset + length > len(data):
            raise MalformedDocument("The entry bundle is truncated.")
        entries.append(data[offset : offset + length])
        offset += length
    if len(entries) > TILE_WIDTH:
        raise MalformedDocument(
            f"A bundle can have at most {TILE_WIDTH} entries, not {len(entries)}."
        )
    return entries


def decode_hashes(data: bytes) -> list[bytes]:
    """Decode a hash tile.

    Raises:
        MalformedDocument: The tile does not consist of 1 to 256 hashes.
    """
    if not data or len(data) % HASH_SIZE or len(data) > TILE_WIDTH * HASH_SIZE:
        raise MalformedDocument(
            f"A tile of {len(data)} bytes does not consist of 1 to {TILE_WIDTH} hashes."
        )
    return [data[offset : offset + HASH_SIZE] for offset in range(0, len(data), HASH_SIZE)]


class TreeEdge:
    """The partial tiles of a growing tree, which suffice to write further tiles without reading any.

    ``levels[L]`` contains the hashes of the partial tile at level L, at most 255. They determine
    the root.
    """

    def __init__(self, size: int = 0, levels: Iterable[Sequence[bytes]] = ()) -> None:
        """Restore a saved edge.

        Raises:
            ValueError: A level's width does not match the size.
        """
        self.size = size
        self.levels = [list(level) for level in levels]
        if [len(level) for level in self.levels] != _widths(size):
            raise ValueError(f"The partial tiles do not match a tree of size {size}.")

    def copy(self) -> TreeEdge:
        return TreeEdge(self.size, self.levels)

    def extend(self, leaves: Iterable[bytes]) -> Iterator[tuple[Tile, bytes]]:
        """Append leaf hashes and yield each tile that fills up. The caller must exhaust the iterator."""
        for leaf in leaves:
            self.size += 1
            node, level = leaf, 0
            while True:
                if level == len(self.levels):
                    self.levels.append([])
                self.levels[level].append(node)
                if len(self.levels[level]) < TILE_WIDTH:
                    break
                full, self.levels[level] = self.levels[level], []
                yield Tile(level, (self.size >> TILE_HEIGHT * (level + 1)) - 1), b"".join(full)
                node, level = compute_root(full), level + 1

    def partial_tiles(self) -> Iterator[tuple[Tile, bytes]]:
        """Yield the partial tile of each level that has one."""
        for level, hashes in enumerate(self.levels):
            if hashes:
                index = self.size >> TILE_HEIGHT * (level + 1)
                yield Tile(level, index, len(hashes)), b"".join(hashes)

    def root(self) -> bytes:
        return fold_subtrees([node for level in reversed(self.levels) for node in _frontier(level)])


def _widths(size: int) -> list[int]:
    widths = []
    while size:
        widths.append(size % TILE_WIDTH)
        size //= TILE_WIDTH
    return widths


def _frontier(hashes: Sequence[bytes]) -> list[bytes]:
    frontier = MerkleFrontier()
    frontier.extend(hashes)
    return frontier.hashes


class TileNodes:
    """Looks up perfect subtree hashes in tiles, for building proofs."""

    def __init__(self, size: int, read: Callable[[Tile], bytes]) -> None:
        """Read from the tiles of a tree.

        Args:
            size: The tree size, at most that of the latest checkpoint.
            read: Returns a tile's bytes, possibly for a wider version of the tile.
        """
        self._size = size
        self._read = read
        self._cache: dict[Tile, list[bytes]] = {}

    def __call__(self, height: int, index: int) -> bytes:
        """Return the hash of a perfect subtree.

        Raises:
            MalformedDocument: A tile has fewer hashes than its path indicates.
        """
        level, height_in_tile = divmod(height, TILE_HEIGHT)
        first = index << height_in_tile
        hashes = self._tile(level, first // TILE_WIDTH)
        offset = first % TILE_WIDTH
        return compute_root(hashes[offset : offset + (1 << height_in_tile)])

    def _tile(self, level: int, index: int) -> list[bytes]:
        node_count = self._size >> TILE_HEIGHT * level
        tile = Tile(level, index, min(TILE_WIDTH, node_count - index * TILE_WIDTH))
        if tile not in self._cache:
            hashes = decode_hashes(self._read(tile))
            if len(hashes) < tile.width:
                raise MalformedDocument(f"The tile {tile.path} has only {len(hashes)} hashes.")
            self._cache[tile] = hashes
        return self._cache[tile]
