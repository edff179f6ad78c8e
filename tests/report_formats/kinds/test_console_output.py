"""Reports that share a file with other console output."""

import json

import pytest

from report_formats import EvidenceRejected
from tests.report_formats.detected import read_report


def go_event(action, package="shop/cart", **fields):
    return json.dumps({"Action": action, "Package": package, **fields}, separators=(",", ":"))


GO = [go_event("run", Test="TestTotal"), go_event("pass", Test="TestTotal"), go_event("pass")]
YARN = '{"type":"info","data":""}\n{"type":"auditSummary","data":{"totalDependencies":3}}'
GOVULNCHECK = '{\n"config": {"protocol_version": "v1.0.0"}\n}\n{"progress": {}}'


@pytest.mark.parametrize("position", [0, 1, 3])
@pytest.mark.parametrize(
    ("text", "outcome", "errors"),
    [
        ("go: downloading shop/money v1.2.0", "pass", 0),
        ("[INFO] Testing\n# shop/error\nld: warning: duplicate libraries", "pass", 0),
        (
            "# shop/fees\nfees_test.go:9:2: undefined: round\nFAIL\tshop/fees [build failed]",
            "fail",
            1,
        ),
        ("FAIL\tshop/fees [setup failed]", "fail", 1),
        ("FAIL\tshop/cart [build failed]", "fail", 1),
        ("fees.go:9:2: undefined: round", "error", 0),
        ("go: updates to go.mod needed", "error", 0),
        ("make: *** [test] Error 1", "error", 0),
        ("Killed", "error", 0),
        ("go: downloading " + go_event("run", "shop/fees"), "error", 0),
        (go_event("start", "shop/fees"), "error", 0),
    ],
)
def test_text_between_go_events(position, text, outcome, errors):
    report = read_report("\n".join([*GO[:position], text, *GO[position:]]))
    assert (report.outcome, report.facts["passed"], report.facts["errors"]) == (outcome, 1, errors)


@pytest.mark.parametrize(
    "content",
    ["\n".join(GO), "# cart\n1..1\nok 1", YARN, GOVULNCHECK, "SF:a.c\nDA:1,1\nend_of_record"],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_progress_messages_are_skipped(content, encoding):
    mixed = f"\n> shop@1.0.0 check\nnpm warn config\n{content}\nDone in 2.1s.\n"
    assert read_report(mixed, encoding) == read_report(content)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("\n".join([*GO, GO[0][:30]]), "line 4"),
        (f"{GOVULNCHECK}\ngovulncheck: loading packages", "line 5"),
        ("SF:a.c\nDA:1,1\nend_of_record\nSF:b.c\nDA:1,1", "truncated"),
        ("Running\n<testsuite><system-out>\n1..1\nok 1\n", "Cannot detect"),
    ],
)
def test_truncated_or_unknown_output_is_rejected(content, message):
    with pytest.raises(EvidenceRejected, match=message):
        read_report(content)


def test_truncated_tap_after_other_output_is_an_error():
    assert read_report("Starting\nok 1 - total\n").outcome == "error"


def test_go_output_that_ends_after_one_event_is_an_error():
    assert read_report(f"Starting\n{go_event('start')}").outcome == "error"


def test_lines_of_text_are_limited():
    with pytest.raises(EvidenceRejected, match="more than 100,000 lines"):
        read_report(GO[0] + "\nx" * 100_001)
