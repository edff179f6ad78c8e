"""Kinds made on a page: tried before they are saved, then read by gates like any other."""

import io
import json

import pytest

from catalog.errors import InvalidInput, NotPermitted
from releases.actions.add_evidence import add_evidence
from releases.actions.save_evidence_kind import save_evidence_kind
from releases.forms.evidence_kinds import SAMPLE_DEFINITION, SAMPLE_REPORT
from report_formats import EvidenceRejected
from report_formats.custom_kind import InvalidKindDefinition, UserDefinedKind
from report_formats.outcomes import EvidenceOutcome


def defined(**instead):
    return {**SAMPLE_DEFINITION, **instead}


def read(kind, report):
    text = report if isinstance(report, str) else json.dumps(report)
    return kind.parse(io.BytesIO(text.encode()), limit=10**7)


def with_findings(*findings, **scope):
    return {**SAMPLE_REPORT, "findings": findings, "scope": {"hosts": ["a"], **scope}}


@pytest.mark.parametrize(
    ("report", "outcome"),
    [
        (SAMPLE_REPORT, "pass"),
        (with_findings({"severity": "critical", "state": "open"}), "fail"),
        (with_findings({"severity": "critical", "state": "open"}, hosts=[]), "inconclusive"),
    ],
)
def test_a_definition_says_what_a_report_means(report, outcome):
    assert read(UserDefinedKind(SAMPLE_DEFINITION), report).outcome is EvidenceOutcome(outcome)


def test_a_fact_that_is_missing_is_never_zero():
    kind = UserDefinedKind(SAMPLE_DEFINITION)
    assert "retested" not in read(kind, SAMPLE_REPORT).facts
    with pytest.raises(EvidenceRejected, match="no /findings, which is its fact critical"):
        read(kind, {name: SAMPLE_REPORT[name] for name in ("engagement", "scope")})


@pytest.mark.parametrize("odd", ["NaN", "1e999", "true", '"7"'])
def test_what_is_no_number_is_refused_and_never_kept(odd):
    kind = UserDefinedKind(defined(facts={"cost": {"at": "/cost"}}, inconclusive=False, fail=False))
    with pytest.raises(EvidenceRejected, match="/cost is no number"):
        read(kind, f'{{"cost": {odd}}}')


def test_xml_is_read_by_the_same_paths():
    facts = {
        "host": {"at": "/@host", "type": "text"},
        "bad": {"count": "/item", "where": {"/@s": ["1"]}},
    }
    kind = UserDefinedKind(defined(facts=facts, inconclusive=False, fail={"bad": {"above": 0}}))
    parsed = read(kind, '<scan host="a"><item s="1"/><item s="2"/></scan>')
    assert (parsed.facts, parsed.outcome) == ({"host": "a", "bad": 1}, EvidenceOutcome.FAIL)


def test_a_sum_is_of_numbers():
    facts = {"cost": {"sum": "/items"}}
    kind = UserDefinedKind(defined(facts=facts, inconclusive=False, fail=False))
    assert read(kind, {"items": [1, 2.5]}).facts == {"cost": 3.5}


@pytest.mark.parametrize(
    ("instead", "why"),
    [
        ({"schema": "other"}, "gatehouse.kind/v1"),
        ({"name": "Pen Test"}, "lower-case"),
        ({"facts": {}}, "at least one"),
        ({"facts": {"bad": {"at": "findings"}}}, "a path such as"),
        ({"facts": {"bad": {"at": "/a", "count": "/b"}}}, "with one of"),
        ({"inconclusive": {"nothing": {"equals": 0}}}, "a fact with one of"),
        ({"inconclusive": True}, "a fact with one of"),
        ({"report": {"type": "no"}}, "no JSON Schema"),
        ({"report": {"properties": {"a": {"pattern": "^(a+)+$"}}}}, "pattern cannot be used"),
        ({"report": {"$ref": "https://example.org/schema"}}, "\\$ref cannot be used"),
        ({"jq": "."}, "not known here"),
    ],
)
def test_a_definition_that_means_nothing_is_refused(instead, why):
    with pytest.raises(InvalidKindDefinition, match=why):
        UserDefinedKind(defined(**instead))


def test_whoever_makes_a_kind_says_what_nothing_looks_like():
    definition = {name: each for name, each in SAMPLE_DEFINITION.items() if name != "inconclusive"}
    with pytest.raises(InvalidKindDefinition, match="nothing was measured"):
        UserDefinedKind(definition)


def test_the_form_of_a_report_is_checked_if_there_is_a_schema():
    kind = UserDefinedKind(defined(report={"properties": {"findings": {"maxItems": 0}}}))
    with pytest.raises(EvidenceRejected, match=r"\$.findings"):
        read(kind, SAMPLE_REPORT)


# With the database


def test_a_kind_is_tried_saved_and_then_found_out_by_itself(scene):
    example = json.dumps(SAMPLE_REPORT)
    with pytest.raises(NotPermitted):
        save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.dana)
    with pytest.raises(InvalidInput, match="Report 1: The report has no"):
        save_evidence_kind(SAMPLE_DEFINITION, examples=["{}"], by=scene.admin)
    with pytest.raises(InvalidInput, match="there already"):
        save_evidence_kind(defined(name="coverage"), examples=[example], by=scene.admin)
    made = save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.admin)
    assert made.examples[0]["outcome"] == "pass"
    evidence = add_evidence(scene.version(), stream=io.BytesIO(example.encode()), by=scene.ci)
    assert (evidence.kind, evidence.parser_version) == ("penetration_test", "1")
    assert save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.admin).version == 2
    gate = {
        "name": "tested",
        "evidence": "penetration_test",
        "expression": "evidence.critical == 0",
    }
    assert scene.policy(gates=[gate])
