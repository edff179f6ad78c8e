"""The example policies and expressions in the manual are valid."""

import json
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest

from catalog.roles import BUILT_IN_ROLES
from releases.gates import GateContext, GateItem, GateReport, evaluate_for_items
from releases.gates.engine import compile_rule
from releases.policy.document import Policy, validate
from releases.states import GateVerdict
from report_formats.outcomes import EvidenceOutcome

DOCS = Path(__file__).parents[3] / "docs"
PAGE = (DOCS / "guides" / "policies.md").read_text(encoding="utf-8")
REFERENCE = (DOCS / "reference" / "policy.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"```json\n(.*?)```", PAGE, re.DOTALL)
EXAMPLES = [json.loads(text) for text in BLOCKS if '"schema"' in text]
NOW = datetime(2026, 1, 1, tzinfo=UTC)
FACTS = {
    "junit": {"tests": 412, "passed": 410, "failed": 0, "errors": 0, "skipped": 2, "failures": []},
    "metrics": {
        "coverage": 91,
        "auc": 0.81,
        "calibration": {"brier": 0.09},
        "fairness": {"lowest_rate": 41, "highest_rate": 50},
    },
    "sarif": {"critical": 0, "high": 0, "medium": 3, "low": 9, "suppressed": 1},
}
ITEMS = [
    GateItem("payments-api", "image", "1.4.2", f"sha256:{'a' * 64}"),
    GateItem("credit-score", "model", "7", f"sha256:{'b' * 64}"),
]


def test_there_are_three_examples():
    assert len(EXAMPLES) == 3


@pytest.mark.parametrize("document", EXAMPLES)
def test_example_is_valid(document):
    roles = {role.slug for role in BUILT_IN_ROLES}
    kinds = {"junit", "metrics", "sarif"}
    assert validate(document, known_roles=roles, known_evidence_kinds=kinds) == []


@pytest.mark.parametrize("document", EXAMPLES)
def test_example_passes_good_release_and_blocks_missing_evidence(document):
    context = GateContext("payments", "1", "production", "production")
    for gate in Policy.from_document(document).gates:
        report = GateReport(gate.evidence, EvidenceOutcome.PASS, FACTS[gate.evidence], NOW)
        good = evaluate_for_items(gate, [(item, report) for item in ITEMS], context, NOW)
        missing = evaluate_for_items(gate, [(item, None) for item in ITEMS], context, NOW)
        assert good.outcome is GateVerdict.PASS, good.message
        assert missing.outcome is GateVerdict.INCONCLUSIVE


def test_example_expressions_compile():
    table = REFERENCE.split("### Example expressions")[1].split("\n\n")[1]
    rules = [match.replace("\\|", "|") for match in re.findall(r"\| `(.*?)`(?: \||,)", table)]
    assert len(rules) == 7
    for rule in rules:
        compile_rule(rule)
