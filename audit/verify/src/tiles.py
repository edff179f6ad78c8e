"""Reading tiles and checking them against their entries."""

from __future__ import annotations

import hashlib
import re
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field

from audit.verify.src.entries import _HEAD, _check_canonical, _match_entry_tail, parse_entry
from audit.verify.src.errors import CheckFailed
from audit.verify.src.merkle import (
    HASH_SIZE,
    TILE_WIDTH,
    compute_tile_root,
    decode_bundle,
    tile_path,
)
from audit.verify.src.sources import open_source, read_file

_LOG_STREAM, _REJECTIONS_MARKER = b"audit-log/1", b'"type":"audit.refusals_settled"'


@dataclass(frozen=True)
class Tiles:
    """The tiles of a tree, under a prefix in a folder or ZIP archive."""

    path: str
    prefix: str
    size: int

    def width(self, level: int, index: int) -> int:
        """Return how many hashes a tile has in this tree."""
        return min(TILE_WIDTH, (self.size >> 8 * level) - index * TILE_WIDTH)

    def count(self, level: int) -> int:
        """Return how many tiles a level has, the partial one included."""
        return -(-(self.size >> 8 * level) // TILE_WIDTH)

    def get(self, level: int, index: int) -> bytes | None:
        """Return a tile's hashes, or None if it is missing. Accepts a wider tile."""
        expected_size = self.width(level, index) * HASH_SIZE
        data = self._read_tile(str(level), index, self.width(level, index), TILE_WIDTH * HASH_SIZE)
        if data is None:
            return None
        if len(data) % HASH_SIZE or len(data) < expected_size:
            raise CheckFailed(
                f"{tile_path(level, index)} has {len(data)} bytes, not {expected_size}."
            )
        return data[:expected_size]

    def bundle(self, index: int) -> list[bytes] | None:
        """Return a bundle's entries, or None if it is missing."""
        width = self.width(0, index)
        data = self._read_tile("entries", index, width, TILE_WIDTH * 65537)
        if data is None:
            return None
        entries = decode_bundle(data)
        if not width <= len(entries) <= TILE_WIDTH:
            raise CheckFailed(
                f"{tile_path('entries', index)} has {len(entries)} entries, not {width}."
            )
        return entries[:width]

    def _read_tile(self, level: str, index: int, width: int, limit: int) -> bytes | None:
        source = open_source(self.path)
        for candidate in dict.fromkeys((width, TILE_WIDTH)):
            name = self.prefix + tile_path(level, index, candidate)
            if source.has(name):
                return read_file(source, name, limit)
        return None


@dataclass(frozen=True)
class Gap:
    """Missing sequence numbers in a stream."""

    stream: bytes
    last: int
    seq: int
    number: int

    def __str__(self) -> str:
        name = self.stream.decode("utf-8", "replace")
        return f"Entry {self.number}: the stream {name} jumps from event {self.last} to {self.seq}."

    def is_explained(self, refused: dict[bytes, list[int]]) -> bool:
        """Return whether the log records every missing number as a rejected entry."""
        rejected_numbers = refused.get(self.stream, [])
        between = bisect_left(rejected_numbers, self.seq) - bisect_right(
            rejected_numbers, self.last
        )
        return self.seq > self.last and between == self.seq - self.last - 1


@dataclass
class ScanResult:
    """A worker's results for a range of level-0 tiles and their bundles."""

    first: int
    roots: list[bytes | None] = field(default_factory=list)
    entries: int = 0
    tiles: int = 0
    problems: list[str] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    refused: list[tuple[bytes, int]] = field(default_factory=list)
    streams: dict[bytes, tuple[int, int]] = field(default_factory=dict)
    submitted: list[tuple[int, bytes]] = field(default_factory=list)
    active: set[bytes] = field(default_factory=set)


@dataclass(frozen=True)
class ScanOptions:
    """The checks that a worker runs in addition to hashing.

    Attributes:
        entries: Require the entry bundles.
        forms: Check that each entry is canonical, which takes about four times as long.
        period: Collect the change requests with an event in this period, if given.
    """

    entries: bool
    forms: bool = False
    period: tuple[bytes, bytes] | None = None


def scan_tiles(tiles: Tiles, options: ScanOptions, span: tuple[int, int]) -> ScanResult:
    """Check a range of level-0 tiles against their bundles and look for gaps in streams."""
    result = ScanResult(span[0])
    for index in range(*span):
        try:
            result.roots.append(_scan_tile(tiles, index, result, options))
        except CheckFailed as error:
            result.roots.append(None)
            result.problems.append(str(error))
    return result


def _scan_tile(tiles: Tiles, index: int, result: ScanResult, options: ScanOptions) -> bytes | None:
    hashes = tiles.get(0, index)
    result.tiles += hashes is not None
    if options.entries:
        entries = tiles.bundle(index)
        if entries is None:
            raise CheckFailed(f"The bundle {tile_path('entries', index)} is missing.")
        sha256 = hashlib.sha256
        computed = b"".join([sha256(b"\x00" + entry).digest() for entry in entries])
        if hashes is not None and hashes != computed:
            raise CheckFailed(_first_difference(index, hashes, computed))
        hashes = computed
        result.entries += len(entries)
        _check_streams(index * TILE_WIDTH, entries, result, options)
    if hashes is None or len(hashes) < TILE_WIDTH * HASH_SIZE:
        return None
    return compute_tile_root(hashes)


def _first_difference(index: int, hashes: bytes, computed: bytes) -> str:
    at = next(
        n
        for n in range(TILE_WIDTH)
        if hashes[n * HASH_SIZE :][:HASH_SIZE] != computed[n * HASH_SIZE :][:HASH_SIZE]
    )
    return f"Entry {index * TILE_WIDTH + at} does not match its hash in {tile_path(0, index)}."


def _check_streams(
    first: int, entries: list[bytes], result: ScanResult, options: ScanOptions
) -> None:
    """Check that each stream is numbered consecutively in log order."""
    streams = result.streams
    for number, entry in enumerate(entries, first):
        tail = _match_entry_tail(entry)
        if tail is None or not _HEAD.match(entry):
            result.problems.append(f"Entry {number} has an invalid envelope.")
            continue
        stream, seq = tail[2], int(tail[3])
        # An escaped stream name could be a non-canonical spelling of another name.
        if options.forms or b"\\" in stream:
            _check_canonical(number, entry)
        first_seq, last = streams.get(stream, (seq, seq - 1))
        if seq != last + 1:
            result.gaps.append(Gap(stream, last, seq, number))
        streams[stream] = (first_seq, seq)
        if stream == _LOG_STREAM and _REJECTIONS_MARKER in entry:
            result.refused += _parse_rejections(entry)
        if options.period and stream.startswith(b"change-request/"):
            _collect_change(result, options.period, number, entry, tail)


def _collect_change(
    result: ScanResult,
    period: tuple[bytes, bytes],
    number: int,
    entry: bytes,
    tail: re.Match[bytes],
) -> None:
    """Collect the change requests and note which had an event in the period."""
    since, until = period
    if since <= entry[7:34] < until:
        result.active.add(tail[2])
    # Use the sequence number, because the type could be spelled in a way that evades a search.
    if tail[3] == b"1":
        result.submitted.append((number, entry))


def _parse_rejections(entry: bytes) -> list[tuple[bytes, int]]:
    """Return the streams and sequence numbers of the rejected entries that an entry lists."""
    body = parse_entry(entry)["body"]
    data = body.get("data")
    if body.get("type") != "audit.refusals_settled" or not isinstance(data, dict):
        return []
    refused = data.get("refused")
    # A forged event can have any structure. Invalid items explain nothing and are ignored.
    return [
        (item[0].encode(), item[1])
        for item in (refused if isinstance(refused, list) else [])
        if isinstance(item, list)
        and len(item) == 2
        and isinstance(item[0], str)
        and type(item[1]) is int
    ]
