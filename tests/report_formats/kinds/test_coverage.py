"""Coverage: counted from the lines, whatever the seven formats say of themselves."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.kinds.coverage import Coverage
from report_formats.outcomes import EvidenceOutcome

KIND = Coverage()

COBERTURA = """<?xml version="1.0"?>
<!DOCTYPE coverage SYSTEM "http://example.org/coverage-04.dtd">
<coverage line-rate="1" lines-covered="9" lines-valid="9"><packages><package><classes>
  <class filename="src\\pay.py">
    <methods><method><lines><line number="1" hits="4"/></lines></method></methods>
    <lines>
      <line number="1" hits="4"/><line number="2" hits="0"/>
      <line number="3" hits="9999999999" branch="true" condition-coverage="50% (1/2)"/>
    </lines>
  </class>
  <class filename="src/pay.py"><lines><line number="2" hits="1"/><line number="4" hits="0"/></lines></class>
</classes></package></packages></coverage>"""

JACOCO = """<?xml version="1.0"?>
<!DOCTYPE report PUBLIC "-//JACOCO//DTD Report 1.1//EN" "report.dtd"><report name="pay">
  <package name="org/pay">
  <class name="org/pay/A"><counter type="LINE" missed="1" covered="3"/></class>
  <sourcefile name="A.java"><counter type="LINE" missed="1" covered="3"/></sourcefile>
  <counter type="LINE" missed="1" covered="3"/></package>
  <counter type="BRANCH" missed="1" covered="1"/><counter type="LINE" missed="1" covered="3"/></report>"""

CLOVER = """<coverage generated="1"><project><metrics statements="4" coveredstatements="3" conditionals="2"
  coveredconditionals="1"/><file name="a.php"><line num="1" type="stmt" count="1"/></file></project>
  <testproject><metrics statements="100" coveredstatements="100"/></testproject></coverage>"""

LCOV = """TN:
SF:src/pay.js
DA:1,1
DA:2,-5
BRDA:1,e0,a,b,1
BRDA:1,U0,c,0
BRDA:1,0,d,-
end_of_record
SF:src/pay.js
DA:2,3
DA:3,1
DA:4,0
end_of_record
"""

GO = """mode: set
example.org/pay/pay.go:3.14,5.2 3 1
example.org/pay/pay.go:7.14,8.2 1 0
mode: set
example.org/pay/pay.go:7.14,8.2 1 0
"""

COVERAGE_PY = json.dumps(
    {
        "meta": {"version": "7.5.0"},
        "files": {"pay.py": {"summary": {"covered_lines": 3, "num_statements": 4}}},
        "totals": {"covered_lines": 3, "num_statements": 4, "percent_covered": 100.0},
    }
)

_HALF = {"total": 2, "covered": 1, "skipped": 0, "pct": 50}
ISTANBUL = json.dumps(
    {
        "total": {"lines": {"total": 4, "covered": 3, "pct": "Unknown"}, "branches": _HALF},
        "/app/pay.js": {"lines": {"total": 4, "covered": 3}, "branches": _HALF},
    }
)


def read(text, kind=KIND):
    raw = text if isinstance(text, bytes) else text.encode()
    return kind.parse(io.BytesIO(raw), limit=10**7)


@pytest.mark.parametrize(
    ("report", "branches"),
    [
        (COBERTURA, 2),
        (JACOCO, 2),
        (CLOVER, 2),
        (LCOV, 2),
        (GO, None),
        (COVERAGE_PY, None),
        (ISTANBUL, 2),
    ],
    ids=["Cobertura", "JaCoCo", "Clover", "lcov", "Go", "coverage.py", "Istanbul"],
)
def test_three_of_four_lines_are_75_percent_in_every_format(report, branches):
    parsed = read(report)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert (parsed.facts["lines_covered"], parsed.facts["lines_total"]) == (3, 4)
    assert parsed.facts["line_percent"] == 75
    assert parsed.facts["files"] == 1 or report is CLOVER
    assert parsed.facts.get("branches_total") == branches
    assert parsed.facts.get("branch_percent") == (50 if branches else None)


def test_what_the_report_declares_is_shown_and_not_believed():
    assert read(COBERTURA).facts["declared_line_percent"] == 100


def test_a_share_is_rounded_down():
    rows = "".join(f"DA:{line},{int(line <= 15_999)}\n" for line in range(1, 20_001))
    assert read(f"SF:a.c\n{rows}").facts["line_percent"] == 79.99


@pytest.mark.parametrize(
    "report",
    [
        '<coverage line-rate="1"><packages/></coverage>',
        "TN:\nSF:src/pay.js\nend_of_record\n",
        "mode: set\n",
        '<report name="without debug information"><counter type="CLASS" missed="0" covered="9"/></report>',
    ],
)
def test_a_report_that_measured_no_line_is_no_pass(report):
    parsed = read(report)
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE
    assert "line_percent" not in parsed.facts


def test_reports_about_several_parts_are_summed_and_about_one_file_never():
    other = LCOV.replace("src/pay.js", "src/card.js")
    (both,) = KIND.together([read(LCOV), read(other)])
    assert (both.facts["lines_covered"], both.facts["lines_total"]) == (6, 8)
    (twice,) = KIND.together([read(LCOV), read(LCOV)])
    assert (twice.facts["lines_covered"], twice.facts["lines_total"]) == (3, 4)


def test_a_later_report_takes_the_place_of_one_about_the_same_files_only():
    first, other = read(LCOV), read(LCOV.replace("src/pay.js", "src/card.js"))
    assert list(KIND.what_stays([first, other], read(LCOV))) == [None, other]


def test_a_report_in_utf_16_is_read():
    assert read(LCOV.encode("utf-16")).facts["line_percent"] == 75


@pytest.mark.parametrize(
    ("report", "words"),
    [
        ("", "empty file"),
        ("hello", "none about coverage"),
        ("<testsuites/>", "outermost element is testsuites"),
        ('{"a.js": {"statementMap": {}}}', "coverage-summary.json"),
        ("{}", "neither coverage.py's"),
        ("mode: set\nnonsense\n", "Line 2 is no block"),
        ("SF:a\nDA:1,many\n", "no count"),
        (COBERTURA[:300], "cut off"),
        ('<!DOCTYPE coverage [<!ENTITY a "b">]><coverage/>', "document type"),
        ('<!DOCTYPE c SYSTEM "x"><coverage><class filename="&a;"/></coverage>', "not well-formed"),
    ],
)
def test_anything_else_is_refused_with_a_sentence(report, words):
    with pytest.raises(EvidenceRejected) as refused:
        read(report)
    assert words in refused.value.message
