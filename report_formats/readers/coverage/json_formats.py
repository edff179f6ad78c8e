"""Readers for JSON coverage reports from coverage.py and Istanbul.

Only counts are read. coverage.py's `percent_covered` mixes lines and branches and is 100 when there
are no statements (`jsonreport.py`). Istanbul's `pct` can be the string "Unknown"
(`istanbul-lib-coverage`).
"""

from collections.abc import Mapping
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import as_mapping
from report_formats.readers.coverage.measurements import CoverageCounts, CoverageData

_COVERAGE_PY_FIELDS: Final = ("num_statements", "covered_lines", "num_branches", "covered_branches")


def read_json_coverage(document: Json) -> CoverageData:
    """Parse a JSON coverage report. Raise EvidenceRejected for any other JSON."""
    if isinstance(document, Mapping):
        if "files" in document and "totals" in document:
            return _read_coverage_py(document)
        if "lines" in as_mapping(document.get("total")):
            return _read_istanbul(document)
        if any("statementMap" in as_mapping(entry) for entry in document.values()):
            raise EvidenceRejected(
                "The file contains raw Istanbul data. Use the json-summary reporter and upload "
                "coverage-summary.json."
            )
    raise EvidenceRejected(
        "The JSON file is not a coverage.py report or an Istanbul coverage-summary.json."
    )


def _read_coverage_py(document: Mapping[str, Json]) -> CoverageData:
    files = {
        name: _parse_counts(as_mapping(as_mapping(entry).get("summary")), _COVERAGE_PY_FIELDS)
        for name, entry in as_mapping(document["files"]).items()
    }
    return CoverageData(files, _parse_counts(as_mapping(document["totals"]), _COVERAGE_PY_FIELDS))


def _read_istanbul(document: Mapping[str, Json]) -> CoverageData:
    counts = {name: _parse_istanbul_summary(as_mapping(entry)) for name, entry in document.items()}
    return CoverageData(
        {name: entry for name, entry in counts.items() if name != "total"}, counts["total"]
    )


def _parse_istanbul_summary(summary: Mapping[str, Json]) -> CoverageCounts:
    lines, branches = as_mapping(summary.get("lines")), as_mapping(summary.get("branches"))
    return _parse_counts(lines, ("total", "covered")) + CoverageCounts(
        branches=_get_count(branches, "total"), branches_covered=_get_count(branches, "covered")
    )


def _parse_counts(summary: Mapping[str, Json], names: tuple[str, ...]) -> CoverageCounts:
    return CoverageCounts(*(_get_count(summary, name) for name in names))


def _get_count(summary: Mapping[str, Json], name: str) -> int:
    value = summary.get(name, 0)
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise EvidenceRejected(f"The report's {name} field must be a non-negative integer.")
    return value
