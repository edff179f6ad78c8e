"""Counts covered lines and branches per file. Reports often list them repeatedly or in parts."""

from collections import defaultdict
from typing import Final

from report_formats.errors import EvidenceRejected
from report_formats.parsing.bounded_read import truncate_line
from report_formats.readers.coverage.measurements import CoverageCounts

_MAX_DIGITS: Final = 30


class LineCoverage:
    """Line and branch coverage per file.

    A line that is listed several times counts once, and is covered if any entry has a hit.
    """

    def __init__(self) -> None:
        self._lines: defaultdict[str, dict[str, bool]] = defaultdict(dict)
        self._branches: defaultdict[str, dict[str, tuple[int, int]]] = defaultdict(dict)

    def add_line(self, file: str, number: str, *, hits: int) -> None:
        """Record a line and its hit count."""
        lines = self._lines[file]
        lines[number] = lines.get(number, False) or hits > 0

    def add_branches(self, file: str, location: str, covered: int, total: int) -> None:
        """Record the branch counts at a location."""
        previous = self._branches[file].get(location, (0, 0))
        self._branches[file][location] = (max(covered, previous[0]), max(total, previous[1]))

    def counts(self) -> dict[str, CoverageCounts]:
        return {
            file: CoverageCounts(
                len(lines),
                sum(lines.values()),
                sum(total for _, total in self._branches[file].values()),
                sum(covered for covered, _ in self._branches[file].values()),
            )
            for file, lines in list(self._lines.items())
        }


def parse_count(text: str | None, label: str, subject: str = "") -> int:
    """Parse a count. Negative values, which corrupt gcov data contains, become 0.

    Args:
        label: name of the count in the error message. ``{}`` is replaced with `subject`.

    Raises:
        EvidenceRejected: the text is not an integer.
    """
    stripped = (text or "").strip()
    digits = stripped.removeprefix("-")
    if len(digits) > _MAX_DIGITS or not (digits.isascii() and digits.isdecimal()):
        name = label.replace("{}", truncate_line(subject, 100) or "a file")
        raise EvidenceRejected(
            f"{name} is {truncate_line(stripped, 40) or 'missing'}. Expected an integer."
        )
    return 0 if stripped.startswith("-") else int(digits)
