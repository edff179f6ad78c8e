"""Metrics reports are plain JSON objects whose names can be used in gate expressions."""

import io
import json
import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from releases.gates.engine import compile_rule
from releases.gates.references import find_references
from report_formats import EvidenceRejected
from report_formats.kinds.metrics import MAX_REPORT_BYTES, MetricsParser
from report_formats.outcomes import EvidenceOutcome

LIMIT = 10 * 1024 * 1024


def parse(document, limit=LIMIT):
    raw = document if isinstance(document, bytes) else json.dumps(document).encode()
    return MetricsParser().parse(io.BytesIO(raw), limit=limit)


def test_facts_equal_the_uploaded_object():
    document = {
        "schema": "gatehouse.metrics/v1",
        "coverage": 91.5,
        "tests": 412,
        "calibrated": True,
        "dataset": "2026-01",
        "latency": {"p95_ms": 180, "p99_ms": 240.5},
    }
    parsed = parse(document)
    assert parsed.facts == document
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.summary == (
        "6 values: coverage, tests, calibrated, dataset, latency.p95_ms and 1 more."
    )


@pytest.mark.parametrize("document", [{}, {"schema": "gatehouse.metrics/v1"}, {"a": {}}])
def test_metrics_without_a_value_are_inconclusive(document):
    parsed = parse(document)
    assert parsed.outcome is EvidenceOutcome.INCONCLUSIVE
    assert parsed.summary == "The metrics report contains no values."


def test_summary_uses_singular_for_one_value():
    assert parse({"coverage": 1}).summary == "1 value: coverage."


@pytest.mark.parametrize(
    ("raw", "message"),
    [
        (b"", "is an empty file"),
        (b"[]", "must be a JSON object"),
        (b'"text"', "must be a JSON object"),
        (b"17", "must be a JSON object"),
        (b"null", "must be a JSON object"),
        (b"{", "not valid JSON"),
        (b'{"a": 1,}', "not valid JSON"),
        (b'{"a": 1} {"b": 2}', "Extra data (line 1, column 10)"),
        (b'{"a": NaN}', "the value NaN"),
        (b'{"a": Infinity}', "the value Infinity"),
        (b'{"a": -Infinity}', "the value -Infinity"),
        (b'{"a": 1e999}', "which is too large"),
        (b'{"a": 9007199254740992}', "outside the range"),
        (b'{"a": ' + b"9" * 5000 + b"}", "outside the range"),
        (b'{"a": 1, "a": 2}', 'the key "a" twice'),
        (b'{"x": {"a": 1, "a": 1}}', 'the key "a" twice'),
        (b'{"a": "\\u0000"}', "a NUL character"),
        (b'{"a": "\\ud800"}', "unpaired Unicode surrogate"),
        (b'{"a": "\x00"}', "not valid JSON"),
        (b'{"a": "\xff"}', "not valid UTF-8 text (byte 7)"),
        ('{"a": "x"}'.encode("utf-16")[:-3], "not valid UTF-16 text"),
        (b'{"a": null}', "a is null"),
        (b'{"a": {"b": null}}', "a.b is null"),
        (b'{"a": [1]}', "a is a list"),
        (b'{"f1-score": 1, "f1_score": 2}', "which another metric already uses"),
        (b'{"val.loss": 1}', "for example, val_loss"),
        (b'{"": 1}', "cannot be used in a gate expression"),
        (b'{"1st": 1}', "cannot be used in a gate expression"),
        ('{"größe": 1}'.encode(), "for example, gr_e"),
        (b'{"in": 1}', "cannot be named in"),
        (b'{"a": {"true": 1}}', "cannot be named true"),
        (b'{"' + b"a" * 65 + b'": 1}', "at most 64"),
        (b'{"a": "' + b"x" * 1001 + b'"}', "longer than 1000"),
        (b'{"schema": "gatehouse.metrics/v2"}', "schema must be gatehouse.metrics/v1"),
        (b'{"schema": 1}', "schema must be gatehouse.metrics/v1"),
        (
            b'{"a":' * 6 + b"1" + b"}" * 6,
            "a.a.a.a.a is nested too deeply. Metrics can have at most 5 levels",
        ),
        (b"[" * 200000, "nested too deeply"),
        (b'{"a":' * 200000, "nested too deeply"),
    ],
)
def test_invalid_metrics_are_rejected(raw, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(raw, limit=10**7)
    assert message in error.value.message
    assert error.value.message.endswith(".")
    assert len(error.value.message) < 400


COVERAGE = [
    b'<?xml version="1.0"?><coverage line-rate="0.91"><packages/></coverage>',
    b"TN:\nSF:src/app.js\nDA:1,1\nend_of_record\n",
    b"mode: set\nexample.org/pay/pay.go:3.14,5.2 1 1\n",
    b'<?xml version="1.0"?><report name="pay"><counter type="LINE" missed="1" covered="9"/></report>',
]


@pytest.mark.parametrize("raw", COVERAGE)
def test_coverage_report_error_suggests_correct_kind(raw):
    with pytest.raises(EvidenceRejected, match="Upload it as kind coverage"):
        parse(raw)


def test_byte_order_mark_is_ignored():
    assert parse(b'\xef\xbb\xbf{"a": 1}').facts == {"a": 1}


def test_utf_16_report_is_parsed():
    assert parse('{"a": 1}'.encode("utf-16")).facts == {"a": 1}


@pytest.mark.parametrize(
    ("written", "name"),
    [
        ("f1-score", "f1_score"),
        ("macro avg", "macro_avg"),
        ("val/loss", "val_loss"),
        ("p95%", "p95"),
    ],
)
def test_metric_names_are_normalized_for_expressions(written, name):
    assert parse({written: 0.85}).facts == {name: 0.85}
    assert parse({"test": {written: 0.85}}).facts == {"test": {name: 0.85}}


def test_five_nesting_levels_are_allowed():
    assert parse({"a": {"b": {"c": {"d": {"e": 1}}}}}).outcome is EvidenceOutcome.PASS


def test_value_count_and_size_are_limited():
    with pytest.raises(EvidenceRejected, match="more than 1000 metric values"):
        parse({f"m{n}": n for n in range(1001)})
    with pytest.raises(EvidenceRejected, match="larger than 1 MiB"):
        parse(b" " * (MAX_REPORT_BYTES + 1))
    with pytest.raises(EvidenceRejected, match="larger than 10 bytes"):
        parse({"coverage": 12}, limit=10)


def test_the_summary_stays_short():
    long = {"a" * 64: {"b" * 64: {f"{'c' * 60}{n}": n for n in range(9)}}}
    assert len(parse(long).summary) < 500


names = st.text(st.characters(max_codepoint=127), min_size=1, max_size=8)


@given(
    st.dictionaries(names, st.integers(-(10**6), 10**6) | st.floats(allow_nan=False), max_size=5)
)
def test_every_accepted_name_works_in_gate_expression(document):
    try:
        facts = parse(document).facts
    except EvidenceRejected:
        return
    for name, value in facts.items():
        rule = f"evidence.{name} == evidence.{name}"
        assert compile_rule(rule).evaluate({"evidence": facts}) is True
        assert [reference.find({"evidence": facts}) for reference in find_references(rule)] == [
            value
        ]


@given(st.binary(max_size=60) | st.text(max_size=60).map(str.encode))
def test_arbitrary_bytes_do_not_crash_parser(raw):
    try:
        facts = parse(raw).facts
    except EvidenceRejected:
        return
    assert all(math.isfinite(v) for v in facts.values() if isinstance(v, float))
