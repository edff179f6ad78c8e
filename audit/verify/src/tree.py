"""Rebuilding the Merkle tree from its tiles."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from functools import partial

from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.merkle import (
    EMPTY_ROOT,
    HASH_SIZE,
    TILE_WIDTH,
    compute_frontier,
    compute_tile_root,
    fold_subtrees,
    tile_path,
)
from audit.verify.src.report import Report
from audit.verify.src.tiles import Gap, ScanOptions, ScanResult, Tiles, scan_tiles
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
            width = (size >> 8 * level) % TILE_WIDTH
            if width:
                data = self.tiles.get(level, size >> 8 * (level + 1))
                if data is None:
                    raise MissingInput(f"The tiles needed for size {size} are missing.")
                nodes += compute_frontier(
                    data[offset : offset + HASH_SIZE]
                    for offset in range(0, width * HASH_SIZE, HASH_SIZE)
                )
        return fold_subtrees(nodes)


def rebuild_tree(
    report: Report, check: str, workers: Workers, tiles: Tiles, options: ScanOptions, *, whole: bool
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
    for part in workers.map(partial(scan_tiles, tiles, options), spans):
        below += part.roots
        tree.tiles_seen += part.tiles
        tree.entries += part.entries
        tree.submitted += part.submitted
        tree.active |= part.active
        gaps += part.gaps + _join_streams(tree.streams, part)
        for stream, seq in part.refused:
            refused[stream].add(seq)
        for problem in part.problems:
            report.fail(check, problem)
    tree.explained = _report_gaps(report, check, gaps, refused)
    if whole and tree.tiles_seen < tiles.count(0):
        missing = tiles.count(0) - tree.tiles_seen
        report.fail(check, f"{missing} of {tiles.count(0)} tiles of level 0 are missing.")
    tree.root = fold_subtrees(_verify_levels(tiles, below))
    return tree


def _report_gaps(
    report: Report, check: str, gaps: list[Gap], refused: dict[bytes, set[int]]
) -> int:
    """Report unexplained gaps and return the number of explained ones."""
    rejected_numbers = {stream: sorted(numbers) for stream, numbers in refused.items()}
    explained = []
    for gap in gaps:
        if gap.is_explained(rejected_numbers):
            explained.append(gap)
        else:
            report.fail(check, str(gap))
    if explained:
        report.limit(
            check,
            f"Stream gaps that the log explains: {len(explained)}. The missing entries were "
            f"rejected and reviewed (audit.refusals_settled). {explained[0]}",
        )
    return len(explained)


def _join_streams(streams: dict[bytes, int], part: ScanResult) -> list[Gap]:
    gaps = []
    for stream, (first, last) in part.streams.items():
        before = streams.get(stream, 0)
        if first != before + 1:
            gaps.append(Gap(stream, before, first, part.first * TILE_WIDTH))
        streams[stream] = last
    return gaps


def _verify_levels(tiles: Tiles, below: list[bytes | None]) -> list[bytes]:
    """Check every level against the one below it; return the perfect subtrees, largest first."""
    parts: list[list[bytes]] = [_get_level_frontier(tiles, 0)]
    level = 1
    while tiles.size >> 8 * level:
        above: list[bytes | None] = []
        for index in range(tiles.count(level)):
            hashes = _verify_parent_tile(tiles, level, index, below)
            full = len(hashes) == TILE_WIDTH
            above.append(compute_tile_root(b"".join(hashes)) if full else None)
        parts.append(_get_level_frontier(tiles, level))
        below, level = above, level + 1
    return [node for part in reversed(parts) for node in part]


def _verify_parent_tile(
    tiles: Tiles, level: int, index: int, below: list[bytes | None]
) -> list[bytes]:
    data = tiles.get(level, index)
    if data is None:
        raise CheckFailed(f"The tile {tile_path(level, index)} is missing.")
    hashes = [data[offset : offset + HASH_SIZE] for offset in range(0, len(data), HASH_SIZE)]
    for number, node in enumerate(hashes, index * TILE_WIDTH):
        computed = below[number] if number < len(below) else None
        if computed is not None and computed != node:
            raise CheckFailed(
                f"{tile_path(level - 1, number)} does not match its hash in {tile_path(level, index)}."
            )
    return hashes


def _get_level_frontier(tiles: Tiles, level: int) -> list[bytes]:
    width = (tiles.size >> 8 * level) % TILE_WIDTH
    if not width:
        return []
    data = tiles.get(level, tiles.size >> 8 * (level + 1))
    if data is None:
        raise CheckFailed(f"The partial tile of level {level} is missing.")
    return compute_frontier(
        data[offset : offset + HASH_SIZE] for offset in range(0, len(data), HASH_SIZE)
    )
