"""Readers for JSON coverage reports from coverage.py and Istanbul.

Only counts are read. coverage.py's `percent_covered` mixes lines and branches and is 100 when there
are no statements (`jsonreport.py`). Istanbul's `pct` can be the string "Unknown"
(`istanbul-lib-coverage`).
"""

from collections.abc import Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.coverage_measured import Counts, Measured
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping

_OF_COVERAGE_PY: Final = ("num_statements", "covered_lines", "num_branches", "covered_branches")


def read_json_report(document: Json) -> Measured:
    """Parse a JSON coverage report. Raise EvidenceRejected for any other JSON."""
    if isinstance(document, Mapping):
        if "files" in document and "totals" in document:
            return _coverage_py(document)
        if "lines" in as_mapping(document.get("total")):
            return _istanbul(document)
        if any("statementMap" in as_mapping(entry) for entry in document.values()):
            raise EvidenceRejected(
                "The file contains raw Istanbul data. Use the json-summary reporter and upload "
                "coverage-summary.json."
            )
    raise EvidenceRejected(
        "The JSON file is not a coverage.py report or an Istanbul coverage-summary.json."
    )


def _coverage_py(document: Mapping[str, Json]) -> Measured:
    files = {
        name: _counts(as_mapping(as_mapping(entry).get("summary")), _OF_COVERAGE_PY)
        for name, entry in as_mapping(document["files"]).items()
    }
    return Measured(files, _counts(as_mapping(document["totals"]), _OF_COVERAGE_PY))


def _istanbul(document: Mapping[str, Json]) -> Measured:
    counts = {name: _of_summary(as_mapping(entry)) for name, entry in document.items()}
    return Measured(
        {name: entry for name, entry in counts.items() if name != "total"}, counts["total"]
    )


def _of_summary(summary: Mapping[str, Json]) -> Counts:
    lines, branches = as_mapping(summary.get("lines")), as_mapping(summary.get("branches"))
    return _counts(lines, ("total", "covered")) + Counts(
        branches=_number(branches, "total"), branches_covered=_number(branches, "covered")
    )


def _counts(summary: Mapping[str, Json], names: tuple[str, ...]) -> Counts:
    return Counts(*(_number(summary, name) for name in names))


def _number(summary: Mapping[str, Json], name: str) -> int:
    value = summary.get(name, 0)
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise EvidenceRejected(f"The report's {name} field must be a non-negative integer.")
    return value
