"""Readers for line-based coverage formats: lcov tracefiles and Go cover profiles.

Sources: `geninfo(1)` ("FILES"), Go's `cmd/cover` and `golang.org/x/tools/cover`.
"""

import re
from typing import Final

from releases.parsers.bounded_read import clip
from releases.parsers.coverage_lines import Lines, count
from releases.parsers.coverage_measured import Counts, Measured
from releases.parsers.errors import EvidenceRejected

_BLOCK: Final = re.compile(r"(.+):(\d+\.\d+,\d+\.\d+) (\d{1,9}) (\d{1,20})")
_NEVER: Final = "-"


def read_lcov(text: str) -> Measured:
    """Parse an lcov tracefile. A source file can have one record per test."""
    lines = Lines()
    file = ""
    for line in text.splitlines():
        name, _, rest = line.strip().partition(":")
        if name == "SF":
            file = rest.replace("\\", "/")
        elif name == "DA":
            number, _, hits = rest.partition(",")
            hits = hits.partition(",")[0]  # a checksum may follow
            lines.line(file, number, hits=count(hits, "The hit count of line {}", number))
        elif name == "BRDA":
            _branch(lines, file, rest)
    return Measured(lines.counts())


def _branch(lines: Lines, file: str, rest: str) -> None:
    """Record a BRDA entry. The branch name can contain commas.

    The block number can be prefixed with letters; U marks an unreachable branch, which is skipped.
    """
    location, _, taken = rest.rpartition(",")
    block = location.partition(",")[2].partition(",")[0]
    if "U" in block.rstrip("0123456789"):
        return
    is_covered = taken != _NEVER and count(taken, "A branch's hit count") > 0
    lines.branch(file, location, int(is_covered), 1)


def read_go(text: str) -> Measured:
    """Parse a Go cover profile. Go counts statements and repeats a block for each test package."""
    blocks: dict[tuple[str, str], tuple[int, bool]] = {}
    for number, line in enumerate(text.splitlines(), start=1):
        if not line.strip() or line.startswith("mode:"):  # repeated in concatenated profiles
            continue
        match = _BLOCK.fullmatch(line.strip())
        if match is None:
            raise EvidenceRejected(
                f"Line {number} of the Go cover profile is invalid: {clip(line, 80)}."
            )
        key = (match[1], match[2])
        _, was_covered = blocks.get(key, (0, False))
        blocks[key] = (int(match[3]), was_covered or int(match[4]) > 0)
    files: dict[str, Counts] = {}
    for (file, _), (statements, is_covered) in blocks.items():
        counts = Counts(statements, statements if is_covered else 0)
        files[file] = files.get(file, Counts()) + counts
    return Measured(files)
