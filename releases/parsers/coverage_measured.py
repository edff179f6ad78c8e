"""What a report about coverage measured: counts for each file, and nothing that a tool worked out itself."""

import zlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import orjson

from common.canonical import Json
from releases.parsers.bounded_read import clip

_LISTED: Final = 50
_WORTH_LISTING: Final = 10
"""Lines that a file needs before its share says anything."""
_LONGEST_FILE_NAME: Final = 200


@dataclass(frozen=True, slots=True)
class Counts:
    """Lines and branches that were reached, out of those that there are."""

    lines: int = 0
    lines_covered: int = 0
    branches: int = 0
    branches_covered: int = 0

    def __add__(self, other: "Counts") -> "Counts":
        return Counts(
            self.lines + other.lines,
            self.lines_covered + other.lines_covered,
            self.branches + other.branches,
            self.branches_covered + other.branches_covered,
        )

    def at_least(self, other: "Counts") -> "Counts":
        """Return what two runs over the same file reached at least, since they may have reached the same."""
        return Counts(
            max(self.lines, other.lines),
            max(self.lines_covered, other.lines_covered),
            max(self.branches, other.branches),
            max(self.branches_covered, other.branches_covered),
        )


_ByName: TypeAlias = dict[str, Counts]


@dataclass(slots=True)
class Measured:
    """One report.

    Attributes:
        files: the counts of each file.
        totals: of all of it, for formats whose files do not hold everything.
        declared_percent: what the report itself says of its lines; shown, never believed.
        name: what the report calls itself.
        root: the folder that the file names are relative to, where the report names one.
    """

    files: _ByName = field(default_factory=dict)
    totals: Counts | None = None
    declared_percent: float | None = None
    name: str = ""
    root: str = ""

    @property
    def by_path(self) -> _ByName:
        """The counts by root and file name: every package has an `__init__.py` of its own."""
        prefix = f"{self.root}/" if self.root else ""
        return {f"{prefix}{name}": counts for name, counts in self.files.items()}

    @property
    def counts(self) -> Counts:
        """The counts of all files together."""
        return self.totals or sum(self.files.values(), Counts())

    def facts(self) -> dict[str, Json]:
        """Return what gates read. A share is there only where there is something to have a share of."""
        counts = self.counts
        facts: dict[str, Json] = {
            "lines_covered": counts.lines_covered,
            "lines_total": counts.lines,
            "files": sum(1 for each in self.files.values() if each.lines),
            "lowest": _lowest(self.files),
        }
        if counts.lines:
            facts["line_percent"] = percent(counts.lines_covered, counts.lines)
        if counts.branches:
            facts["branches_covered"] = counts.branches_covered
            facts["branches_total"] = counts.branches
            facts["branch_percent"] = percent(counts.branches_covered, counts.branches)
        if self.declared_percent is not None:
            facts["declared_line_percent"] = round(self.declared_percent, 2)
        return facts

    def packed(self) -> bytes:
        """Return the counts of the files in few bytes."""
        files = self.by_path or {self.name or "all of it": self.counts}
        rows = {
            name: [each.lines, each.lines_covered, each.branches, each.branches_covered]
            for name, each in files.items()
        }
        return zlib.compress(orjson.dumps(rows))

    @classmethod
    def unpacked(cls, packed: bytes) -> "Measured":
        """Return what `packed` wrote."""
        rows = orjson.loads(zlib.decompress(packed)) if packed else {}
        return cls({name: Counts(*row) for name, row in rows.items()})

    @classmethod
    def of_all(cls, reports: Iterable["Measured"]) -> "Measured":
        """Return several reports as one; of a file that several speak of, the best counts and no sum."""
        files: _ByName = {}
        for report in reports:
            for name, counts in report.files.items():
                files[name] = counts.at_least(files[name]) if name in files else counts
        return cls(files)


def percent(part: int, whole: int) -> float:
    """Return the share with two places, rounded down: 79.996 is not 80."""
    return part * 10_000 // whole / 100


def _lowest(files: Mapping[str, Counts]) -> list[Json]:
    worth = [(name, each) for name, each in files.items() if each.lines >= _WORTH_LISTING]
    worth.sort(key=lambda one: (one[1].lines_covered / one[1].lines, one[0]))
    return [
        {
            "file": clip(name, _LONGEST_FILE_NAME),
            "line_percent": percent(each.lines_covered, each.lines),
            "lines_total": each.lines,
        }
        for name, each in worth[:_LISTED]
    ]
