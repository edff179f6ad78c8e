"""Custom evidence kinds are validated against sample reports, then used like built-in kinds."""

import io
import json

import pytest

from catalog.errors import InvalidInput, NotPermitted
from releases.actions.add_evidence import add_evidence
from releases.actions.save_evidence_kind import save_evidence_kind
from releases.evidence.custom_kinds import _load_cached, get_all_kinds, get_upload_kind
from releases.forms.evidence_kinds import SAMPLE_DEFINITION, SAMPLE_REPORT
from releases.models import CustomKind
from report_formats import EvidenceRejected
from report_formats.custom_kind import InvalidKindDefinition, UserDefinedKind
from report_formats.outcomes import EvidenceOutcome

pytestmark = pytest.mark.core


def make_definition(**overrides):
    return {**SAMPLE_DEFINITION, **overrides}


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
def test_definition_determines_report_outcome(report, outcome):
    assert read(UserDefinedKind(SAMPLE_DEFINITION), report).outcome is EvidenceOutcome(outcome)


def test_missing_fact_is_not_treated_as_zero():
    kind = UserDefinedKind(SAMPLE_DEFINITION)
    assert "retested" not in read(kind, SAMPLE_REPORT).facts
    with pytest.raises(
        EvidenceRejected, match="no value at /findings, which the fact critical requires"
    ):
        read(kind, {name: SAMPLE_REPORT[name] for name in ("engagement", "scope")})


@pytest.mark.parametrize("value", ["NaN", "1e999", "true", '"7"'])
def test_invalid_number_is_rejected(value):
    kind = UserDefinedKind(
        make_definition(facts={"cost": {"at": "/cost"}}, inconclusive=False, fail=False)
    )
    with pytest.raises(EvidenceRejected, match="/cost must be of type number"):
        read(kind, f'{{"cost": {value}}}')


def test_xml_report_is_read_with_json_pointers():
    facts = {
        "host": {"at": "/@host", "type": "text"},
        "bad": {"count": "/item", "where": {"/@s": ["1"]}},
    }
    kind = UserDefinedKind(
        make_definition(facts=facts, inconclusive=False, fail={"bad": {"above": 0}})
    )
    parsed = read(kind, '<scan host="a"><item s="1"/><item s="2"/></scan>')
    assert (parsed.facts, parsed.outcome) == ({"host": "a", "bad": 1}, EvidenceOutcome.FAIL)


def test_sum_fact_adds_numbers():
    facts = {"cost": {"sum": "/items"}}
    kind = UserDefinedKind(make_definition(facts=facts, inconclusive=False, fail=False))
    assert read(kind, {"items": [1, 2.5]}).facts == {"cost": 3.5}


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({"schema": "other"}, "gatehouse.kind/v1"),
        ({"name": "Pen Test"}, "lowercase letters"),
        ({"facts": {}}, "define between 1 and"),
        ({"facts": {"bad": {"at": "findings"}}}, "must be a JSON Pointer"),
        ({"facts": {"bad": {"at": "/a", "count": "/b"}}}, "exactly one of"),
        ({"inconclusive": {"nothing": {"equals": 0}}}, "specify a defined fact"),
        ({"inconclusive": True}, "specify a defined fact"),
        ({"report": {"type": "no"}}, "invalid JSON Schema"),
        ({"report": {"properties": {"a": {"pattern": "^(a+)+$"}}}}, "not allowed: pattern"),
        ({"report": {"$ref": "https://example.org/schema"}}, "not allowed: \\$ref"),
        ({"jq": "."}, "Unknown fields in the definition: jq"),
    ],
)
def test_invalid_definition_is_rejected(overrides, message):
    with pytest.raises(InvalidKindDefinition, match=message):
        UserDefinedKind(make_definition(**overrides))


def test_definition_requires_inconclusive_condition():
    definition = {
        name: value for name, value in SAMPLE_DEFINITION.items() if name != "inconclusive"
    }
    with pytest.raises(InvalidKindDefinition, match="measured nothing"):
        UserDefinedKind(definition)


def test_report_is_validated_against_schema():
    kind = UserDefinedKind(make_definition(report={"properties": {"findings": {"maxItems": 0}}}))
    with pytest.raises(EvidenceRejected, match=r"\$.findings"):
        read(kind, SAMPLE_REPORT)


# With the database


def test_saved_kind_is_detected_on_upload(scene):
    example = json.dumps(SAMPLE_REPORT)
    with pytest.raises(NotPermitted):
        save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.dana)
    with pytest.raises(InvalidInput, match="Report 1: The report has no"):
        save_evidence_kind(SAMPLE_DEFINITION, examples=["{}"], by=scene.admin)
    with pytest.raises(InvalidInput, match="is an installed evidence kind"):
        save_evidence_kind(make_definition(name="coverage"), examples=[example], by=scene.admin)
    kind = save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.admin)
    assert kind.examples[0]["outcome"] == "pass"
    evidence = add_evidence(scene.version(), stream=io.BytesIO(example.encode()), by=scene.ci)
    assert (evidence.kind, evidence.parser_version) == ("penetration_test", "1")
    assert save_evidence_kind(SAMPLE_DEFINITION, examples=[example], by=scene.admin).version == 2
    gate = {
        "name": "tested",
        "evidence": "penetration_test",
        "expression": "evidence.critical == 0",
    }
    assert scene.publish_policy(gates=[gate])


def test_existing_custom_kind_takes_precedence_over_a_newer_built_in_kind(scene, request):
    request.addfinalizer(_load_cached.cache_clear)
    example, definition = json.dumps(SAMPLE_REPORT), make_definition(name="tfdv")
    with pytest.raises(InvalidInput, match="is an installed evidence kind"):
        save_evidence_kind(definition, examples=[example], by=scene.admin)
    CustomKind.objects.create(
        name="tfdv", version=1, definition=definition, examples=[], made_by=scene.admin
    )
    assert save_evidence_kind(definition, examples=[example], by=scene.admin).version == 2
    assert [kind.version for kind in get_all_kinds() if kind.kind == "tfdv"] == ["2"]
    assert isinstance(get_upload_kind("tfdv"), UserDefinedKind)
    evidence = add_evidence(scene.version(), stream=io.BytesIO(example.encode()), by=scene.ci)
    assert (evidence.kind, evidence.facts["critical"]) == ("tfdv", 0)
