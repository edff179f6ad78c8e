"""Coverage in JSON: coverage.py's report and Istanbul's summary.

Only counts are read: coverage.py's `percent_covered` mixes lines and branches and is 100 for no statement
(`jsonreport.py`), and Istanbul's `pct` may be the word Unknown (`istanbul-lib-coverage`).
"""

from collections.abc import Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.coverage_measured import Counts, Measured
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping

_OF_COVERAGE_PY: Final = ("num_statements", "covered_lines", "num_branches", "covered_branches")


def read_json_report(document: Json) -> Measured:
    """Return what the report measured; raise EvidenceRejected for any other JSON."""
    if isinstance(document, Mapping):
        if "files" in document and "totals" in document:
            return _coverage_py(document)
        if "lines" in as_mapping(document.get("total")):
            return _istanbul(document)
        if any("statementMap" in as_mapping(each) for each in document.values()):
            raise EvidenceRejected(
                "This is Istanbul's raw data. Let it write coverage-summary.json (reporter json-summary) "
                "and send that."
            )
    raise EvidenceRejected(
        "The report is JSON, but neither coverage.py's nor Istanbul's coverage-summary.json."
    )


def _coverage_py(document: Mapping[str, Json]) -> Measured:
    files = {
        name: _counts(as_mapping(as_mapping(each).get("summary")), _OF_COVERAGE_PY)
        for name, each in as_mapping(document["files"]).items()
    }
    return Measured(files, _counts(as_mapping(document["totals"]), _OF_COVERAGE_PY))


def _istanbul(document: Mapping[str, Json]) -> Measured:
    counts = {name: _of_summary(as_mapping(each)) for name, each in document.items()}
    return Measured(
        {name: each for name, each in counts.items() if name != "total"}, counts["total"]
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
        raise EvidenceRejected(f"{name} is no count in this report.")
    return value
