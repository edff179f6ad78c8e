"""Coverage is computed from the line data of seven formats, ignoring their declared totals."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.kinds.coverage import Coverage
from report_formats.outcomes import EvidenceOutcome

PARSER = Coverage()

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


def parse(text, kind=PARSER):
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
    parsed = parse(report)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert (parsed.facts["lines_covered"], parsed.facts["lines_total"]) == (3, 4)
    assert parsed.facts["line_percent"] == 75
    assert parsed.facts["files"] == 1 or report is CLOVER
    assert parsed.facts.get("branches_total") == branches
    assert parsed.facts.get("branch_percent") == (50 if branches else None)


def test_declared_percentage_is_a_separate_fact():
    assert parse(COBERTURA).facts["declared_line_percent"] == 100


def test_percentage_is_rounded_down():
    rows = "".join(f"DA:{line},{int(line <= 15_999)}\n" for line in range(1, 20_001))
    assert parse(f"SF:a.c\n{rows}").facts["line_percent"] == 79.99


@pytest.mark.parametrize(
    "report",
    [
        '<coverage line-rate="1"><packages/></coverage>',
        "TN:\nSF:src/pay.js\nend_of_record\n",
        "mode: set\n",
        '<report name="without debug information"><counter type="CLASS" missed="0" covered="9"/></report>',
    ],
)
def test_report_without_lines_is_inconclusive(report):
    parsed = parse(report)
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE
    assert "line_percent" not in parsed.facts


def test_reports_are_summed_without_double_counting_files():
    other = LCOV.replace("src/pay.js", "src/card.js")
    (both,) = PARSER.together([parse(LCOV), parse(other)])
    assert (both.facts["lines_covered"], both.facts["lines_total"]) == (6, 8)
    (twice,) = PARSER.together([parse(LCOV), parse(LCOV)])
    assert (twice.facts["lines_covered"], twice.facts["lines_total"]) == (3, 4)


def test_later_report_replaces_only_report_of_same_files():
    first, other = parse(LCOV), parse(LCOV.replace("src/pay.js", "src/card.js"))
    assert list(PARSER.what_stays([first, other], parse(LCOV))) == [None, other]


def test_utf_16_report_is_parsed():
    assert parse(LCOV.encode("utf-16")).facts["line_percent"] == 75


@pytest.mark.parametrize(
    ("report", "message"),
    [
        ("", "empty file"),
        ("hello", "coverage format is not supported"),
        ("<testsuites/>", "root element is testsuites"),
        ('{"a.js": {"statementMap": {}}}', "coverage-summary.json"),
        ("{}", "not a coverage.py report"),
        ("mode: set\nnonsense\n", "Line 2 of the Go cover profile is invalid"),
        ("SF:a\nDA:1,many\n", "is many. Expected an integer"),
        (COBERTURA[:300], "ends unexpectedly"),
        ('<!DOCTYPE coverage [<!ENTITY a "b">]><coverage/>', "DOCTYPE"),
        ('<!DOCTYPE c SYSTEM "x"><coverage><class filename="&a;"/></coverage>', "not well-formed"),
    ],
)
def test_invalid_report_is_rejected(report, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(report)
    assert message in error.value.message
