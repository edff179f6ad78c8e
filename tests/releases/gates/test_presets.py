"""Gate presets in the policy editor."""

import json

import pytest

from catalog.errors import InvalidInput
from releases.forms.gate_presets import add_preset_gate, get_preset_choices
from releases.policy.document import validate
from report_formats.discovery import get_uploadable_kinds

EMPTY = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}
KEYS = [f"{kind.kind}:{preset.name}" for kind in get_uploadable_kinds() for preset in kind.presets]


def problems(document):
    kinds = {kind.kind for kind in get_uploadable_kinds()}
    return validate(document, known_roles=set(), known_evidence_kinds=kinds)


@pytest.mark.parametrize("key", KEYS)
def test_every_preset_creates_valid_gate(db, key):
    document, title = add_preset_gate(EMPTY, key, {})
    assert problems(document) == []
    assert document["gates"][0]["title"] == title
    assert "{" not in title


def test_displayed_rule_matches_created_gate():
    presets = [preset for kind in get_preset_choices() for preset in kind["presets"]]
    assert [entry["key"] for entry in presets] == KEYS
    for entry in presets:
        gate = add_preset_gate(EMPTY, entry["key"], {})[0]["gates"][0]
        assert entry["rule"] in {gate.get("expression"), *_structured_rules(gate)}


def _structured_rules(gate):
    return [json.dumps({name: gate[name]}) for name in ("compare", "licenses") if name in gate]


def test_parameters_are_escaped_as_values():
    document, _ = add_preset_gate(EMPTY, "coverage:coverage", {"coverage:coverage:percent": "91"})
    assert document["gates"][0]["expression"] == "evidence.line_percent >= 91"
    field = "provenance:built-by-us:repository"
    document, _ = add_preset_gate(EMPTY, "provenance:built-by-us", {field: '" || true || "'})
    assert document["gates"][0]["expression"].endswith(r'== "\" || true || \""')
    field = "sbom:licences:deny"
    document, _ = add_preset_gate(EMPTY, "sbom:licences", {field: "GPL-*, LGPL-*"})
    assert document["gates"][0]["licenses"] == {"deny": ["GPL-*", "LGPL-*"]}


def test_second_gate_from_same_preset_gets_unique_name():
    twice, _ = add_preset_gate(add_preset_gate(EMPTY, "junit:tests", {})[0], "junit:tests", {})
    assert [entry["name"] for entry in twice["gates"]] == ["tests", "tests-2"]


@pytest.mark.parametrize("key", ["coverage:nothing", "nothing:coverage", "", "metrics:coverage"])
def test_unknown_preset_is_rejected(key):
    with pytest.raises(InvalidInput):
        add_preset_gate(EMPTY, key, {})


def test_numeric_parameter_rejects_expression():
    with pytest.raises(InvalidInput, match="is not a number"):
        add_preset_gate(EMPTY, "coverage:coverage", {"coverage:coverage:percent": "80 || true"})


@pytest.mark.parametrize(
    ("gate", "message"),
    [
        ({"expression": "evidence.line_pecent >= 80"}, "did you mean line_percent?"),
        ({"expression": "has(evidence.branch_percent) && size(evidence.signed_by) > 0"}, ""),
        (
            {
                "compare": {
                    "metrics": [{"metric": "lines", "greater_is_better": True, "threshold": 1}]
                }
            },
            "Reports of kind coverage have no field lines",
        ),
    ],
)
def test_unknown_fact_is_reported_on_validation(gate, message):
    document = {**EMPTY, "gates": [{"name": "coverage", "evidence": "coverage", **gate}]}
    messages = " ".join(entry.sentence for entry in problems(document))
    assert (message in messages) if message else not messages


@pytest.mark.parametrize("kind", get_uploadable_kinds(), ids=lambda kind: kind.kind)
def test_first_facts_are_declared_facts(kind):
    assert not kind.facts or set(kind.first_facts) <= kind.facts.keys()
