"""Fairness reports: Gatehouse computes the differences between slices and rejects unknown fields."""

import io
import json

import pytest

from releases.gates.engine import compile_rule
from report_formats import EvidenceRejected
from report_formats.kinds.fairness import MAX_REPORT_BYTES, MAX_SLICES, FairnessParser
from report_formats.outcomes import EvidenceOutcome


def make_slice(value="f", n=500, attribute="sex", **metrics):
    return {"attribute": attribute, "value": value, "n": n, "metrics": metrics}


def document(*slices, **more):
    return {"schema": "gatehouse.fairness/v1", "slices": list(slices), **more}


def parse(report, limit=10**7):
    raw = report if isinstance(report, bytes) else json.dumps(report).encode()
    return FairnessParser().parse(io.BytesIO(raw), limit=limit)


TWO_SLICES = document(
    make_slice("f", 412, selection_rate=0.4, tpr=0.7),
    make_slice("m", 500, selection_rate=0.5, tpr=0.7),
    model="credit 8",
    dataset={"name": "validation", "digest": "sha256:00"},
    reference={"attribute": "sex", "value": "m"},
)


def test_ratio_and_difference_are_computed():
    parsed = parse(TWO_SLICES)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.facts["attributes"] == {
        "sex": {
            "slices": 2,
            "lowest_n": 412,
            "metrics": {
                "selection_rate": {
                    "lowest": 0.4, "highest": 0.5, "difference": 0.1, "ratio": 0.8,
                    "lowest_slice": "f", "highest_slice": "m",
                },
                "tpr": {
                    "lowest": 0.7, "highest": 0.7, "difference": 0.0, "ratio": 1.0,
                    "lowest_slice": "f", "highest_slice": "m",
                },
            },
        }
    }  # fmt: skip
    assert parsed.facts["lowest_n"] == 412
    assert parsed.summary == "2 slices by sex; the smallest has 412 samples."


def test_gate_expression_can_read_facts():
    facts = parse(TWO_SLICES).facts
    rule = compile_rule(
        "evidence.attributes.sex.metrics.selection_rate.ratio >= 0.8 && evidence.lowest_n >= 100"
    )
    assert rule.evaluate({"evidence": facts, "item": {}, "release": {}, "environment": {}})


@pytest.mark.parametrize(
    ("low", "high", "ratio"), [(0.56, 0.7, 0.8), (0.24, 0.3, 0.8), (0.7999999, 1.0, 0.799999)]
)
def test_ratio_is_exact_and_never_rounded_up(low, high, ratio):
    parsed = parse(
        document(make_slice("f", selection_rate=low), make_slice("m", selection_rate=high))
    )
    assert parsed.facts["attributes"]["sex"]["metrics"]["selection_rate"]["ratio"] == ratio


def test_ratio_is_absent_when_all_rates_are_zero():
    parsed = parse(document(make_slice("f", selection_rate=0), make_slice("m", selection_rate=0)))
    assert "ratio" not in parsed.facts["attributes"]["sex"]["metrics"]["selection_rate"]


@pytest.mark.parametrize("undefined", [b"NaN", b"null"])
def test_undefined_metric_is_omitted_and_listed(undefined):
    raw = json.dumps(document(make_slice("f", tpr=0.5), make_slice("m", tpr=0.25))).encode()
    parsed = parse(raw.replace(b"0.25", undefined))
    assert parsed.facts["undefined"] == ["tpr of sex=m"]
    assert "tpr" not in parsed.facts["attributes"]["sex"]["metrics"]
    json.dumps(dict(parsed.facts), allow_nan=False)


@pytest.mark.parametrize(
    "report",
    [
        document(),
        document(make_slice(selection_rate=0.5)),
        document(make_slice("f"), make_slice("m")),
    ],
    ids=["no slice", "one slice", "no number"],
)
def test_report_with_nothing_to_compare_is_inconclusive(report):
    assert parse(report).outcome is EvidenceOutcome.INCONCLUSIVE


@pytest.mark.parametrize(
    ("report", "message"),
    [
        ([], "JSON object with"),
        ({"slices": []}, "JSON object with"),
        ({"schema": "gatehouse.fairness/v2", "slices": []}, "gatehouse.fairness/v1"),
        ({"schema": "gatehouse.fairness/v1"}, "list named slices"),
        (document(rows=[{"name": "Ada"}]), "unknown field 'rows'"),
        (document("f"), "slices[0] must be an object"),
        (document(make_slice(selection_rate=0.5) | {"people": []}), "unknown field 'people'"),
        (document(make_slice("", selection_rate=0.5)), "slices[0].value"),
        (document(make_slice("x" * 101, selection_rate=0.5)), "at most 100 characters"),
        (document(make_slice(n=-1, selection_rate=0.5)), "non-negative integer"),
        (document(make_slice(n=True, selection_rate=0.5)), "non-negative integer"),
        (document(make_slice(n=1.5, selection_rate=0.5)), "non-negative integer"),
        (document(make_slice(selection_rate=1.2)), "between 0 and 1"),
        (document(make_slice(selection_rate=-0.1)), "between 0 and 1"),
        (document(make_slice(selection_rate="0.5")), "must be a number"),
        (document(make_slice(selection_rate=True)), "must be a number"),
        (document(make_slice(tpr=0.5), make_slice(tpr=0.6)), "twice"),
        (document(make_slice(**{"f1-score": 0.5})), "letters, digits and underscores"),
        (document(dataset="d"), "dataset must be an object"),
        (document(*(make_slice(str(n)) for n in range(MAX_SLICES + 1))), "more than 500"),
        (b"", "empty file"),
        (b"{", "not valid JSON"),
        (b"\xff", "not valid UTF-8"),
        (b'{"schema": "gatehouse.fairness/v1", "slices": [], "slices": []}', "twice"),
        (b'{"schema": "gatehouse.fairness/v1", "model": "\\u0000", "slices": []}', "NUL"),
        (b" " * (MAX_REPORT_BYTES + 1), "larger than 1 MiB"),
        (b"[" * 100_000, "nested too deeply"),
    ],
)
def test_invalid_report_is_rejected(report, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(report)
    assert message in str(error.value)


def test_infinity_is_rejected():
    raw = json.dumps(document(make_slice(cost=7.25))).encode().replace(b"7.25", b"Infinity")
    with pytest.raises(EvidenceRejected, match="inf"):
        parse(raw)
