"""Parser for test coverage reports in seven formats."""

import re
from collections.abc import Sequence
from typing import BinaryIO, Final

from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import read_text
from releases.parsers.coverage_json import read_json_report
from releases.parsers.coverage_measured import Measured
from releases.parsers.coverage_text import read_go, read_lcov
from releases.parsers.coverage_xml import read_xml
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, as_mapping, name_of_all
from releases.parsers.look import Look
from releases.parsers.port import Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool

LARGEST: Final = 32 * 1024 * 1024
_BEGINS: Final = 4096
_BEFORE_TEXT: Final = b"\xef\xbb\xbf\xff\xfe\0 \t\r\n"
"""Bytes to skip before the first character: byte order marks, whitespace and UTF-16 padding."""
_OF_LCOV: Final = re.compile(r"^(TN|SF):", re.MULTILINE)


class Coverage(Kind):
    """The `coverage` evidence kind: line and branch coverage."""

    kind = "coverage"
    version = "2"
    title = "Test coverage"
    report = "coverage report"
    hint = "Coverage: Cobertura, JaCoCo, Clover, lcov, coverage.py, Istanbul or Go"
    facts = {
        "line_percent": "percentage of lines covered",
        "lines_covered": "number of covered lines",
        "lines_total": "total number of lines",
        "branch_percent": "percentage of branches covered; absent if branches were not measured",
        "branches_covered": "number of covered branches",
        "branches_total": "total number of branches",
        "files": "number of files with measured lines",
        "lowest": "the files with the lowest coverage",
        "declared_line_percent": "line coverage as stated in the report",
    }
    presets = (
        Preset(
            "coverage",
            "Line coverage is at least {percent}%",
            "evidence.line_percent >= {percent}",
            {"percent": 80},
        ),
        Preset(
            "coverage-kept",
            "Coverage is not lower than in the deployed version",
            more={
                "compare": {
                    "metrics": [
                        {
                            "metric": "line_percent",
                            "greater_is_better": True,
                            "min_absolute_change": "-0.1",
                        }
                    ],
                    "no_champion": "pass",
                }
            },
        ),
    )
    reads_runs = True
    comes_in_parts = True
    first_facts = ("line_percent", "branch_percent", "lines_covered", "lines_total", "files")

    def looks_like(self, look: Look) -> bool:
        fields = look.members
        return (
            look.root in {"coverage", "report"}
            or {"files", "totals", "meta"} <= fields.keys()
            or "lines" in as_mapping(fields.get("total"))
            or look.begins.startswith("mode:")
            or bool(_OF_LCOV.search(look.begins))
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        return _parsed(_read(stream, min(limit, LARGEST)))

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Merge the reports. A file that appears in several reports counts once."""
        if not all(report.ran for report in reports):
            return super().together(reports)
        coverage = Measured.of_all(Measured.unpacked(report.ran) for report in reports)
        coverage.name = name_of_all(reports)
        return [_parsed(coverage)]


def _parsed(coverage: Measured) -> Parsed:
    facts = coverage.facts()
    if "line_percent" not in facts:
        outcome, summary = EvidenceOutcome.INCONCLUSIVE, "The report contains no measured lines."
    else:
        outcome = EvidenceOutcome.PASS
        summary = f"{facts['line_percent']:g}% of {facts['lines_total']} lines"
        if "branch_percent" in facts:
            summary += f" and {facts['branch_percent']:g}% of {facts['branches_total']} branches"
        summary += " are covered."
    return Parsed(
        outcome, facts, summary, coverage.name, coverage.packed(), subjects=list(coverage.by_path)
    )


def _read(stream: BinaryIO, limit: int) -> Measured:
    """Detect the format from the first character or first line, and parse the report."""
    head = stream.read(_BEGINS).lstrip(_BEFORE_TEXT)
    stream.seek(0)
    if head[:1] == b"<":
        return read_xml(stream, limit=limit)
    if head[:1] == b"{":
        return read_json_report(read_json_of_a_tool(stream, limit=limit))
    text = read_text(stream, limit=limit).lstrip()
    if text.startswith("mode:"):
        return read_go(text)
    if _OF_LCOV.search(text, 0, _BEGINS):
        return read_lcov(text)
    raise EvidenceRejected(
        "The coverage format is not supported. Upload Cobertura, JaCoCo or Clover XML, lcov, "
        "coverage.py JSON, Istanbul's coverage-summary.json, or a Go cover profile."
    )
