"""Check that two diffs of a file edit the same places, although their line numbers differ."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher
from typing import Final

_HUNK: Final = re.compile(r"@@ -(\d+)")


@dataclass
class Edit:
    """Consecutive changed lines. ``start`` is an index into the lines of the old file."""

    start: int
    removed: list[str] = field(default_factory=list)
    added: int = 0


def parse_edits(hunks: str) -> tuple[Edit, ...]:
    edits: list[Edit] = []
    index = 0
    for line in hunks.split("\n"):
        if header := _HUNK.match(line):
            index = max(int(header[1]) - 1, 0)
        elif line.startswith(("+", "-")):
            if not edits or edits[-1].start + len(edits[-1].removed) != index:
                edits.append(Edit(index))
            if line[0] == "+":
                edits[-1].added += 1
            else:
                edits[-1].removed.append(line[1:])
        index += line.startswith((" ", "-"))
    return tuple(edits)


def have_same_positions(
    ours: Sequence[Edit], our_result: bytes, theirs: Sequence[Edit], their_result: bytes
) -> bool:
    """Align the files as they were before the edits. Context alone is not enough, because code repeats."""
    blocks = SequenceMatcher(
        None, _undo(ours, our_result), _undo(theirs, their_result)
    ).get_matching_blocks()
    return len(ours) == len(theirs) and all(
        any(0 <= our.start - block.a == their.start - block.b <= block.size for block in blocks)
        for our, their in zip(ours, theirs, strict=True)
    )


def _undo(edits: Sequence[Edit], result: bytes) -> list[str]:
    lines = result.decode(errors="surrogateescape").split("\n")
    for edit in edits:
        lines[edit.start : edit.start + edit.added] = edit.removed
    return lines
