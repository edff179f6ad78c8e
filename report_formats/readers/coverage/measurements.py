"""Format-independent coverage data. Percentages are computed from counts, never taken from the tool."""

import zlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

import orjson

from common.canonical import Json
from report_formats.parsing.bounded_read import truncate_line

_MAX_LISTED_FILES: Final = 50
_MIN_LINES_TO_LIST: Final = 10
"""Files with fewer lines are left out of the lowest-coverage list."""
_MAX_FILE_NAME_LENGTH: Final = 200


@dataclass(frozen=True, slots=True)
class CoverageCounts:
    """Total and covered numbers of lines and branches."""

    lines: int = 0
    lines_covered: int = 0
    branches: int = 0
    branches_covered: int = 0

    def __add__(self, other: CoverageCounts) -> CoverageCounts:
        return CoverageCounts(
            self.lines + other.lines,
            self.lines_covered + other.lines_covered,
            self.branches + other.branches,
            self.branches_covered + other.branches_covered,
        )

    def merge_max(self, other: CoverageCounts) -> CoverageCounts:
        """Return the higher of each count. Two runs may cover the same lines, so they cannot be added."""
        return CoverageCounts(
            max(self.lines, other.lines),
            max(self.lines_covered, other.lines_covered),
            max(self.branches, other.branches),
            max(self.branches_covered, other.branches_covered),
        )


type _CountsByFile = dict[str, CoverageCounts]


@dataclass(slots=True)
class CoverageData:
    """The contents of one coverage report.

    Attributes:
        files: counts by file name.
        totals: overall counts, for formats whose per-file data is incomplete.
        declared_percent: line coverage as stated in the report. For display only.
        name: the report's own name.
        root: the directory that file names are relative to, if the report specifies one.
    """

    files: _CountsByFile = field(default_factory=dict)
    totals: CoverageCounts | None = None
    declared_percent: float | None = None
    name: str = ""
    root: str = ""

    @property
    def by_path(self) -> _CountsByFile:
        """The counts by full path. File names such as `__init__.py` are not unique across roots."""
        prefix = f"{self.root}/" if self.root else ""
        return {f"{prefix}{name}": counts for name, counts in self.files.items()}

    @property
    def counts(self) -> CoverageCounts:
        """The counts for all files combined."""
        return self.totals or sum(self.files.values(), CoverageCounts())

    def facts(self) -> dict[str, Json]:
        """Return the facts for gates. A percentage is omitted if its total is 0."""
        counts = self.counts
        facts: dict[str, Json] = {
            "lines_covered": counts.lines_covered,
            "lines_total": counts.lines,
            "files": sum(1 for file in self.files.values() if file.lines),
            "lowest": _list_least_covered(self.files),
        }
        if counts.lines:
            facts["line_percent"] = floor_percent(counts.lines_covered, counts.lines)
        if counts.branches:
            facts["branches_covered"] = counts.branches_covered
            facts["branches_total"] = counts.branches
            facts["branch_percent"] = floor_percent(counts.branches_covered, counts.branches)
        if self.declared_percent is not None:
            facts["declared_line_percent"] = round(self.declared_percent, 2)
        return facts

    def serialize(self) -> bytes:
        """Serialize the per-file counts as compressed JSON."""
        files = self.by_path or {self.name or "all of it": self.counts}
        rows = {
            name: [counts.lines, counts.lines_covered, counts.branches, counts.branches_covered]
            for name, counts in files.items()
        }
        return zlib.compress(orjson.dumps(rows))

    @classmethod
    def deserialize(cls, data: bytes) -> CoverageData:
        """Load counts that `serialize` produced."""
        rows = orjson.loads(zlib.decompress(data)) if data else {}
        return cls({name: CoverageCounts(*row) for name, row in rows.items()})

    @classmethod
    def merge(cls, reports: Iterable[CoverageData]) -> CoverageData:
        """Merge reports. A file that appears in several of them gets the highest counts, not the sum."""
        files: _CountsByFile = {}
        for report in reports:
            for name, counts in report.files.items():
                files[name] = counts.merge_max(files[name]) if name in files else counts
        return cls(files)


def floor_percent(part: int, total: int) -> float:
    """Return a percentage rounded down to two decimals, so that 79.996 does not become 80."""
    return part * 10_000 // total / 100


def _list_least_covered(files: Mapping[str, CoverageCounts]) -> list[Json]:
    candidates = [
        (name, counts) for name, counts in files.items() if counts.lines >= _MIN_LINES_TO_LIST
    ]
    candidates.sort(key=lambda item: (item[1].lines_covered / item[1].lines, item[0]))
    return [
        {
            "file": truncate_line(name, _MAX_FILE_NAME_LENGTH),
            "line_percent": floor_percent(counts.lines_covered, counts.lines),
            "lines_total": counts.lines,
        }
        for name, counts in candidates[:_MAX_LISTED_FILES]
    ]
