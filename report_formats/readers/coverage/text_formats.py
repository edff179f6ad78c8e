"""Readers for line-based coverage formats: lcov tracefiles and Go cover profiles.

Sources: `geninfo(1)` ("FILES"), Go's `cmd/cover` and `golang.org/x/tools/cover`.
"""

import re
from typing import Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line
from report_formats.readers.coverage.lines import LineCoverage, parse_count
from report_formats.readers.coverage.measurements import CoverageCounts, CoverageData

_GO_BLOCK_PATTERN: Final = re.compile(r"(.+):(\d+\.\d+,\d+\.\d+) (\d{1,9}) (\d{1,20})")
_NOT_EXECUTED: Final = "-"


def read_lcov(text: str) -> CoverageData:
    """Parse an lcov tracefile. A source file can have one record per test."""
    if text.rfind("\nSF:") > text.rfind("end_of_record") >= 0:
        raise EvidenceRejected("The lcov report is truncated: its last file has no end_of_record.")
    lines = LineCoverage()
    file = ""
    for line in text.splitlines():
        name, _, rest = line.strip().partition(":")
        if name == "SF":
            file = rest.replace("\\", "/")
        elif name == "DA":
            number, _, hits = rest.partition(",")
            hits = hits.partition(",")[0]  # a checksum may follow
            lines.add_line(file, number, hits=parse_count(hits, "The hit count of line {}", number))
        elif name == "BRDA":
            _record_branch(lines, file, rest)
    return CoverageData(lines.counts())


def _record_branch(lines: LineCoverage, file: str, rest: str) -> None:
    """Record a BRDA entry. The branch name can contain commas.

    The block number can be prefixed with letters; U marks an unreachable branch, which is skipped.
    """
    location, _, taken = rest.rpartition(",")
    block = location.partition(",")[2].partition(",")[0]
    if "U" in block.rstrip("0123456789"):
        return
    is_covered = taken != _NOT_EXECUTED and parse_count(taken, "A branch's hit count") > 0
    lines.add_branches(file, location, int(is_covered), 1)


def read_go_profile(text: str) -> CoverageData:
    """Parse a Go cover profile. Go counts statements and repeats a block for each test package."""
    blocks: dict[tuple[str, str], tuple[int, bool]] = {}
    for number, line in enumerate(text.splitlines(), start=1):
        if not line.strip() or line.startswith("mode:"):  # repeated in concatenated profiles
            continue
        match = _GO_BLOCK_PATTERN.fullmatch(line.strip())
        if match is None:
            raise EvidenceRejected(
                f"Line {number} of the Go cover profile is invalid: {truncate_line(line, 80)}."
            )
        key = (match[1], match[2])
        _, was_covered = blocks.get(key, (0, False))
        blocks[key] = (int(match[3]), was_covered or int(match[4]) > 0)
    files: dict[str, CoverageCounts] = {}
    for (file, _), (statements, is_covered) in blocks.items():
        counts = CoverageCounts(statements, statements if is_covered else 0)
        files[file] = files.get(file, CoverageCounts()) + counts
    return CoverageData(files)
