"""Evaluating a gate for all items of a release: the worst verdict wins."""

from datetime import UTC, datetime

import pytest

from releases.gates import (
    Gate,
    GateArtifactSelector,
    GateContext,
    GateItem,
    GateOutcome,
    GateReport,
    combine_outcomes,
    evaluate_for_items,
)
from releases.states import GateVerdict
from report_formats.outcomes import EvidenceOutcome

NOW = datetime(2026, 3, 1, 12, 0, tzinfo=UTC)
API = GateItem("payments-api", "image", "1.4.2", f"sha256:{'a' * 64}")
MODEL = GateItem("credit-score", "model", "7", f"sha256:{'b' * 64}")
STAGING = GateContext("payments", "2026.3.1", "staging", "staging")
COVERAGE = Gate("coverage", "evidence.coverage >= 80.0", evidence="metrics")


def report(facts):
    return GateReport("metrics", EvidenceOutcome.PASS, facts, added_at=NOW)


@pytest.mark.parametrize(
    ("applies_to", "included"),
    [
        (GateArtifactSelector(), [API, MODEL]),
        (GateArtifactSelector(kinds=("model",)), [MODEL]),
        (GateArtifactSelector(artifacts=("payments-*",)), [API]),
        (GateArtifactSelector(artifacts=("x", "credit-*")), [MODEL]),
        (GateArtifactSelector(kinds=("model",), artifacts=("payments-*",)), []),
        (GateArtifactSelector(artifacts=("PAYMENTS-*",)), []),
    ],
)
def test_applies_to_filters_by_kind_and_glob(applies_to, included):
    assert [item for item in (API, MODEL) if applies_to.includes(item)] == included


def test_worst_item_verdict_wins():
    items = [(API, report({"coverage": 91})), (MODEL, report({"coverage": 71}))]
    outcome = evaluate_for_items(COVERAGE, items, STAGING, NOW)
    assert outcome.outcome is GateVerdict.FAIL
    assert outcome.message.startswith("credit-score 7:")
    assert "payments-api" not in outcome.message


def test_every_item_that_does_not_pass_is_named():
    outcome = evaluate_for_items(COVERAGE, [(API, None), (MODEL, None)], STAGING, NOW)
    assert outcome.outcome is GateVerdict.INCONCLUSIVE
    assert "payments-api 1.4.2" in outcome.message
    assert "credit-score 7" in outcome.satisfied_by


def test_gate_without_matching_items_passes():
    gate = Gate("m", "true", applies_to=GateArtifactSelector(kinds=("dataset",)))
    outcome = evaluate_for_items(gate, [(API, None)], STAGING, NOW)
    assert outcome == GateOutcome(
        GateVerdict.PASS, "This gate does not apply to any item in the release."
    )


def test_release_without_items_raises_value_error():
    with pytest.raises(ValueError, match="without items"):
        evaluate_for_items(COVERAGE, [], STAGING, NOW)


def test_combine_outcomes_orders_verdicts_by_severity():
    order = [
        GateVerdict.FAIL,
        GateVerdict.ERROR,
        GateVerdict.INCONCLUSIVE,
        GateVerdict.WARN,
        GateVerdict.PASS,
    ]
    outcomes = [GateOutcome(verdict, f"{verdict}.") for verdict in reversed(order)]
    for index, verdict in enumerate(order):
        assert combine_outcomes(outcomes[: len(order) - index]).outcome is verdict


def test_only_pass_warn_and_waived_are_passing():
    assert {verdict for verdict in GateVerdict if verdict.is_passing} == {
        GateVerdict.PASS,
        GateVerdict.WARN,
        GateVerdict.WAIVED,
    }
