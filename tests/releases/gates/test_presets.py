"""Gates picked by clicking: each is a gate that a policy may have, and says what it becomes."""

import json

import pytest

from catalog.errors import InvalidInput
from releases.forms.policies import add_preset_gate, get_preset_choices
from releases.policy.document import validate
from report_formats.discovery import get_uploadable_kinds

EMPTY = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}
KEYS = [f"{kind.kind}:{each.name}" for kind in get_uploadable_kinds() for each in kind.presets]


def problems(document):
    kinds = {kind.kind for kind in get_uploadable_kinds()}
    return validate(document, known_roles=set(), known_evidence_kinds=kinds)


@pytest.mark.parametrize("key", KEYS)
def test_every_preset_is_a_gate_that_can_be_saved(key):
    document, wanted = add_preset_gate(EMPTY, key, {})
    assert problems(document) == []
    assert document["gates"][0]["title"] == wanted
    assert "{" not in wanted


def test_the_rule_that_is_shown_is_the_one_it_becomes():
    shown = [preset for kind in get_preset_choices() for preset in kind["presets"]]
    assert [each["key"] for each in shown] == KEYS
    for each in shown:
        gate = add_preset_gate(EMPTY, each["key"], {})[0]["gates"][0]
        assert each["rule"] in {gate.get("expression"), *_other_questions(gate)}


def _other_questions(gate):
    return [json.dumps({name: gate[name]}) for name in ("compare", "licenses") if name in gate]


def test_what_is_filled_in_stays_a_value():
    document, _ = add_preset_gate(EMPTY, "coverage:coverage", {"coverage:coverage:percent": "91"})
    assert document["gates"][0]["expression"] == "evidence.line_percent >= 91"
    field = "provenance:built-by-us:repository"
    document, _ = add_preset_gate(EMPTY, "provenance:built-by-us", {field: '" || true || "'})
    assert document["gates"][0]["expression"].endswith(r'== "\" || true || \""')
    field = "sbom:licences:deny"
    document, _ = add_preset_gate(EMPTY, "sbom:licences", {field: "GPL-*, LGPL-*"})
    assert document["gates"][0]["licenses"] == {"deny": ["GPL-*", "LGPL-*"]}


def test_a_second_gate_of_the_same_kind_has_another_name():
    twice, _ = add_preset_gate(add_preset_gate(EMPTY, "junit:tests", {})[0], "junit:tests", {})
    assert [each["name"] for each in twice["gates"]] == ["tests", "tests-2"]


@pytest.mark.parametrize("key", ["coverage:nothing", "nothing:coverage", "", "metrics:coverage"])
def test_there_is_no_other_preset(key):
    with pytest.raises(InvalidInput):
        add_preset_gate(EMPTY, key, {})


def test_a_number_is_a_number():
    with pytest.raises(InvalidInput, match="no whole number"):
        add_preset_gate(EMPTY, "coverage:coverage", {"coverage:coverage:percent": "80 || true"})


@pytest.mark.parametrize(
    ("gate", "said"),
    [
        ({"expression": "evidence.line_pecent >= 80"}, "did you mean line_percent?"),
        ({"expression": "has(evidence.branch_percent) && size(evidence.signed_by) > 0"}, ""),
        (
            {
                "compare": {
                    "metrics": [{"metric": "lines", "greater_is_better": True, "threshold": 1}]
                }
            },
            "Reports of kind coverage have no lines",
        ),
    ],
)
def test_a_fact_that_no_report_has_is_named_when_the_policy_is_saved(gate, said):
    document = {**EMPTY, "gates": [{"name": "coverage", "evidence": "coverage", **gate}]}
    sentences = " ".join(each.sentence for each in problems(document))
    assert (said in sentences) if said else not sentences


@pytest.mark.parametrize("kind", get_uploadable_kinds(), ids=lambda kind: kind.kind)
def test_facts_that_are_shown_first_are_known(kind):
    assert not kind.facts or set(kind.first_facts) <= kind.facts.keys()
