"""Reading tiles and checking them against their entries."""

from __future__ import annotations

import hashlib
import re
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field

from audit.verify.src.entries import _HEAD, _require_form, _tail_of, entry_of
from audit.verify.src.errors import Refused
from audit.verify.src.merkle import HASH, WIDTH, entries_of, root_of_perfect, tile_path
from audit.verify.src.sources import read, source_at

_OF_THE_LOG, _REFUSALS = b"audit-log/1", b'"type":"audit.refusals_settled"'


@dataclass(frozen=True)
class Tiles:
    """The tiles of a tree of a size, in a folder or a ZIP, below a prefix."""

    path: str
    prefix: str
    size: int

    def width(self, level: int, index: int) -> int:
        """Return how many hashes a tile has in this tree."""
        return min(WIDTH, (self.size >> 8 * level) - index * WIDTH)

    def count(self, level: int) -> int:
        """Return how many tiles a level has, the partial one included."""
        return -(-(self.size >> 8 * level) // WIDTH)

    def get(self, level: int, index: int) -> bytes | None:
        """Return a tile's hashes; None when it is not there. A fuller tile serves as well."""
        wanted = self.width(level, index) * HASH
        data = self._first(str(level), index, self.width(level, index), WIDTH * HASH)
        if data is None:
            return None
        if len(data) % HASH or len(data) < wanted:
            raise Refused(f"{tile_path(level, index)} has {len(data)} bytes, not {wanted}.")
        return data[:wanted]

    def bundle(self, index: int) -> list[bytes] | None:
        """Return the entries of a bundle; None when it is not there."""
        width = self.width(0, index)
        data = self._first("entries", index, width, WIDTH * 65537)
        if data is None:
            return None
        entries = entries_of(data)
        if not width <= len(entries) <= WIDTH:
            raise Refused(f"{tile_path('entries', index)} has {len(entries)} entries, not {width}.")
        return entries[:width]

    def _first(self, level: str, index: int, width: int, limit: int) -> bytes | None:
        source = source_at(self.path)
        for each in dict.fromkeys((width, WIDTH)):
            name = self.prefix + tile_path(level, index, each)
            if source.has(name):
                return read(source, name, limit)
        return None


@dataclass(frozen=True)
class Gap:
    """Numbers of a stream that the log does not have: those between two."""

    stream: bytes
    last: int
    seq: int
    number: int

    def __str__(self) -> str:
        name = self.stream.decode("utf-8", "replace")
        return f"Entry {self.number}: the stream {name} goes from {self.last} to {self.seq}."

    def is_explained(self, refused: dict[bytes, list[int]]) -> bool:
        """Return whether the log says of each of the numbers that what had it was refused."""
        known = refused.get(self.stream, [])
        between = bisect_left(known, self.seq) - bisect_right(known, self.last)
        return self.seq > self.last and between == self.seq - self.last - 1


@dataclass
class Part:
    """What a worker found in some tiles of level 0 and their bundles."""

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
class Wanted:
    """What a worker looks for besides hashes.

    Attributes:
        entries: the bundles must be there.
        forms: each entry must be in its canonical form; that takes about four times as long.
        period: collect the change requests with an event in it, as ``at`` is written; None collects none.
    """

    entries: bool
    forms: bool = False
    period: tuple[bytes, bytes] | None = None


def look_at_part(tiles: Tiles, wanted: Wanted, span: tuple[int, int]) -> Part:
    """Check some tiles of level 0: each against its bundle, each stream's numbers against a gap."""
    part = Part(span[0])
    for index in range(*span):
        try:
            part.roots.append(_look_at_tile(tiles, index, part, wanted))
        except Refused as error:
            part.roots.append(None)
            part.problems.append(str(error))
    return part


def _look_at_tile(tiles: Tiles, index: int, part: Part, wanted: Wanted) -> bytes | None:
    hashes = tiles.get(0, index)
    part.tiles += hashes is not None
    if wanted.entries:
        entries = tiles.bundle(index)
        if entries is None:
            raise Refused(f"The bundle {tile_path('entries', index)} is missing.")
        sha256 = hashlib.sha256
        computed = b"".join([sha256(b"\x00" + entry).digest() for entry in entries])
        if hashes is not None and hashes != computed:
            raise Refused(_first_difference(index, hashes, computed))
        hashes = computed
        part.entries += len(entries)
        _follow_streams(index * WIDTH, entries, part, wanted)
    if hashes is None or len(hashes) < WIDTH * HASH:
        return None
    return root_of_perfect(hashes)


def _first_difference(index: int, hashes: bytes, computed: bytes) -> str:
    at = next(n for n in range(WIDTH) if hashes[n * HASH :][:HASH] != computed[n * HASH :][:HASH])
    return f"Entry {index * WIDTH + at} is not the one whose hash is in {tile_path(0, index)}."


def _follow_streams(first: int, entries: list[bytes], part: Part, wanted: Wanted) -> None:
    """Every stream counts 1, 2, 3 …, in the order of the log."""
    streams = part.streams
    for number, entry in enumerate(entries, first):
        found = _tail_of(entry)
        if found is None or not _HEAD.match(entry):
            part.problems.append(f"Entry {number} does not begin or end as an entry does.")
            continue
        stream, seq = found[2], int(found[3])
        # A name may be spelled in many ways, and one is canonical.
        if wanted.forms or b"\\" in stream:
            _require_form(number, entry)
        begins, last = streams.get(stream, (seq, seq - 1))
        if seq != last + 1:
            part.gaps.append(Gap(stream, last, seq, number))
        streams[stream] = (begins, seq)
        if stream == _OF_THE_LOG and _REFUSALS in entry:
            part.refused += _refused_in(entry)
        if wanted.period and stream.startswith(b"change-request/"):
            _collect_change(part, wanted.period, number, entry, found)


def _collect_change(
    part: Part, period: tuple[bytes, bytes], number: int, entry: bytes, tail: re.Match[bytes]
) -> None:
    """Note which change requests there are, and which had an event in the period."""
    since, until = period
    if since <= entry[7:34] < until:
        part.active.add(tail[2])
    # By its number, not by what it says it is, which could be spelled so that it is not found.
    if tail[3] == b"1":
        part.submitted.append((number, entry))


def _refused_in(entry: bytes) -> list[tuple[bytes, int]]:
    """Return the numbers of streams that an entry says were refused, if it is one that does."""
    body = entry_of(entry)["body"]
    data = body.get("data")
    if body.get("type") != "audit.refusals_settled" or not isinstance(data, dict):
        return []
    refused = data.get("refused")
    # Whoever records past the portal may give it any form: then it explains nothing, and stops nobody.
    return [
        (each[0].encode(), each[1])
        for each in (refused if isinstance(refused, list) else [])
        if isinstance(each, list)
        and len(each) == 2
        and isinstance(each[0], str)
        and type(each[1]) is int
    ]
