"""Test coverage: how much of the code the tests reach, in the formats of seven tools."""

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
"""Byte-order marks, white space, and the other half of a character in UTF-16."""
_OF_LCOV: Final = re.compile(r"^(TN|SF):", re.MULTILINE)


class Coverage(Kind):
    """Facts: line_percent, lines_covered, lines_total, branch_percent and its counts, files, lowest."""

    kind = "coverage"
    version = "2"
    title = "Test coverage"
    report = "report about test coverage"
    hint = "Coverage: Cobertura, JaCoCo, Clover, lcov, coverage.py, Istanbul or Go"
    facts = {
        "line_percent": "lines reached, of 100",
        "lines_covered": "lines reached",
        "lines_total": "lines that there are",
        "branch_percent": "branches reached, of 100; absent where none were measured",
        "branches_covered": "branches reached",
        "branches_total": "branches that there are",
        "files": "files with lines",
        "lowest": "the worst files",
        "declared_line_percent": "what the report says itself",
    }
    presets = (
        Preset(
            "coverage",
            "At least {percent} % of the lines are covered",
            "evidence.line_percent >= {percent}",
            {"percent": 80},
        ),
        Preset(
            "coverage-kept",
            "Coverage did not fall against what runs now",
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
        """Return whether one of its formats begins so."""
        members = look.members
        return (
            look.root in {"coverage", "report"}
            or {"files", "totals", "meta"} <= members.keys()
            or "lines" in as_mapping(members.get("total"))
            or look.begins.startswith("mode:")
            or bool(_OF_LCOV.search(look.begins))
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the coverage in `stream`; raise EvidenceRejected for any other report."""
        return _parsed(_read(stream, min(limit, LARGEST)))

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return one answer over all files. What several runs reached of one file counts once."""
        if not all(each.ran for each in reports):
            return super().together(reports)
        measured = Measured.of_all(Measured.unpacked(each.ran) for each in reports)
        measured.name = name_of_all(reports)
        return [_parsed(measured)]


def _parsed(measured: Measured) -> Parsed:
    facts = measured.facts()
    if "line_percent" not in facts:
        outcome, said = EvidenceOutcome.INCONCLUSIVE, "The report measured no line."
    else:
        outcome = EvidenceOutcome.PASS
        said = f"{facts['line_percent']:g} % of {facts['lines_total']} lines"
        if "branch_percent" in facts:
            said += f" and {facts['branch_percent']:g} % of {facts['branches_total']} branches"
        said += " are covered."
    return Parsed(
        outcome, facts, said, measured.name, measured.packed(), subjects=list(measured.by_path)
    )


def _read(stream: BinaryIO, limit: int) -> Measured:
    """Find out by the first character what it is, then by the first line."""
    begins = stream.read(_BEGINS).lstrip(_BEFORE_TEXT)
    stream.seek(0)
    if begins[:1] == b"<":
        return read_xml(stream, limit=limit)
    if begins[:1] == b"{":
        return read_json_report(read_json_of_a_tool(stream, limit=limit))
    text = read_text(stream, limit=limit).lstrip()
    if text.startswith("mode:"):
        return read_go(text)
    if _OF_LCOV.search(text, 0, _BEGINS):
        return read_lcov(text)
    raise EvidenceRejected(
        "The report is none about coverage that is known: Cobertura, JaCoCo or Clover (XML), lcov, "
        "coverage.py or Istanbul's coverage-summary.json (JSON), or a cover profile of Go."
    )
