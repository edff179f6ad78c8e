"""Rebuilding the Merkle tree from its tiles."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from functools import partial

from audit.verify.src.errors import Absent, Refused
from audit.verify.src.merkle import (
    EMPTY_ROOT,
    HASH,
    WIDTH,
    fold,
    frontier_of,
    root_of_perfect,
    tile_path,
)
from audit.verify.src.report import Report
from audit.verify.src.tiles import Gap, Part, Tiles, Wanted, look_at_part
from audit.verify.src.workers import Workers


@dataclass
class Tree:
    """A tree recomputed from its tiles."""

    tiles: Tiles
    root: bytes
    tiles_seen: int
    entries: int
    streams: dict[bytes, int]
    submitted: list[tuple[int, bytes]]
    active: set[bytes]
    explained: int = 0

    def root_at(self, size: int) -> bytes:
        """Return the root that the tree had at a smaller size, from the verified tiles."""
        nodes: list[bytes] = []
        for level in reversed(range(8)):
            width = (size >> 8 * level) % WIDTH
            if width:
                data = self.tiles.get(level, size >> 8 * (level + 1))
                if data is None:
                    raise Absent(f"The tiles needed for size {size} are missing.")
                nodes += frontier_of(
                    data[offset : offset + HASH] for offset in range(0, width * HASH, HASH)
                )
        return fold(nodes)


def rebuild(
    report: Report, check: str, workers: Workers, tiles: Tiles, options: Wanted, *, whole: bool
) -> Tree:
    """Recompute the root from the tiles. If ``whole`` is true, all level-0 tiles are required."""
    step = 64
    spans = [
        (offset, min(offset + step, tiles.count(0))) for offset in range(0, tiles.count(0), step)
    ]
    tree = Tree(tiles, EMPTY_ROOT, 0, 0, {}, [], set())
    below: list[bytes | None] = []
    gaps: list[Gap] = []
    refused: dict[bytes, set[int]] = defaultdict(set)
    for part in workers.map(partial(look_at_part, tiles, options), spans):
        below += part.roots
        tree.tiles_seen += part.tiles
        tree.entries += part.entries
        tree.submitted += part.submitted
        tree.active |= part.active
        gaps += part.gaps + _join_streams(tree.streams, part)
        for stream, seq in part.refused:
            refused[stream].add(seq)
        for problem in part.problems:
            report.wrong(check, problem)
    tree.explained = _judge_gaps(report, check, gaps, refused)
    if whole and tree.tiles_seen < tiles.count(0):
        missing = tiles.count(0) - tree.tiles_seen
        report.wrong(check, f"{missing} of {tiles.count(0)} tiles of level 0 are missing.")
    tree.root = fold(_edges(tiles, below))
    return tree


def _judge_gaps(report: Report, check: str, gaps: list[Gap], refused: dict[bytes, set[int]]) -> int:
    """Report unexplained gaps and return the number of explained ones."""
    rejected_numbers = {stream: sorted(numbers) for stream, numbers in refused.items()}
    explained = []
    for gap in gaps:
        if gap.is_explained(rejected_numbers):
            explained.append(gap)
        else:
            report.wrong(check, str(gap))
    if explained:
        report.limit(
            check,
            f"Stream gaps that the log explains: {len(explained)}. The missing entries were "
            f"rejected and reviewed (audit.refusals_settled). {explained[0]}",
        )
    return len(explained)


def _join_streams(streams: dict[bytes, int], part: Part) -> list[Gap]:
    gaps = []
    for stream, (first, last) in part.streams.items():
        before = streams.get(stream, 0)
        if first != before + 1:
            gaps.append(Gap(stream, before, first, part.first * WIDTH))
        streams[stream] = last
    return gaps


def _edges(tiles: Tiles, below: list[bytes | None]) -> list[bytes]:
    """Check every level against the one below it; return the perfect subtrees, largest first."""
    parts: list[list[bytes]] = [_edge(tiles, 0)]
    level = 1
    while tiles.size >> 8 * level:
        above: list[bytes | None] = []
        for index in range(tiles.count(level)):
            hashes = _hashes_above(tiles, level, index, below)
            full = len(hashes) == WIDTH
            above.append(root_of_perfect(b"".join(hashes)) if full else None)
        parts.append(_edge(tiles, level))
        below, level = above, level + 1
    return [node for part in reversed(parts) for node in part]


def _hashes_above(tiles: Tiles, level: int, index: int, below: list[bytes | None]) -> list[bytes]:
    data = tiles.get(level, index)
    if data is None:
        raise Refused(f"The tile {tile_path(level, index)} is missing.")
    hashes = [data[offset : offset + HASH] for offset in range(0, len(data), HASH)]
    for number, node in enumerate(hashes, index * WIDTH):
        computed = below[number] if number < len(below) else None
        if computed is not None and computed != node:
            raise Refused(
                f"{tile_path(level - 1, number)} does not match its hash in {tile_path(level, index)}."
            )
    return hashes


def _edge(tiles: Tiles, level: int) -> list[bytes]:
    width = (tiles.size >> 8 * level) % WIDTH
    if not width:
        return []
    data = tiles.get(level, tiles.size >> 8 * (level + 1))
    if data is None:
        raise Refused(f"The partial tile of level {level} is missing.")
    return frontier_of(data[offset : offset + HASH] for offset in range(0, len(data), HASH))
