"""Validation and parsing of policy documents."""

import copy
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from common.canonical import canonical_digest
from releases.gates import Gate, GateArtifactSelector, GateFailureAction
from releases.policy.document import (
    ApprovalRule,
    Policy,
    PolicyProblem,
    PromotionRequirement,
    UnknownAuthorsAction,
    validate,
)
from releases.policy.document.schema import (
    _MESSAGE_BUILDERS,
    find_schema_problems,
    load_policy_schema,
)

ROLES = frozenset({"engineering", "security", "product-owner", "risk-and-compliance"})
KINDS = frozenset({"junit", "metrics", "sarif"})
FULL = {
    "schema": "gatehouse.policy/v1",
    "description": "For production.\nAsk Risk before you change it.",
    "gates": [
        {
            "name": "tests",
            "title": "All tests passed",
            "applies_to": {"kinds": ["image"], "artifacts": ["payments-*"]},
            "evidence": "junit",
            "expression": "evidence.failed == 0 && evidence.errors == 0",
            "on_fail": "block",
            "satisfied_by": "Upload a JUnit report in which every test passed.",
            "max_age_hours": 72,
        },
        {"name": "pinned", "expression": 'item.digest.startsWith("sha256:")', "on_fail": "warn"},
    ],
    "requires": {"verified_in": ["staging"], "soak_hours": 24},
    "approvals": [
        {"name": "engineering", "title": "Engineering", "roles": ["engineering"], "required": 2},
        {"name": "risk", "teams": ["risk"], "users": ["rita", "remo"], "required": 1},
    ],
    "separation_of_duties": {"unknown_authors": "allow"},
    "approval_ttl_hours": 48,
    "request_ttl_hours": 168,
}
SMALLEST = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}


def problems(document, **options):
    return validate(document, known_roles=ROLES, known_evidence_kinds=KINDS, **options)


def with_gate(**gate):
    return {**SMALLEST, "gates": [{"name": "g", "expression": "true", **gate}]}


def only_problem(document):
    errors = problems(document)
    assert len(errors) == 1, errors
    return errors[0]


def test_minimal_and_full_documents_are_valid():
    assert problems(SMALLEST) == []
    assert problems(FULL) == []


def test_document_is_parsed_into_policy():
    assert Policy.from_document(FULL) == Policy(
        gates=(
            Gate(
                "tests",
                "evidence.failed == 0 && evidence.errors == 0",
                title="All tests passed",
                applies_to=GateArtifactSelector(("image",), ("payments-*",)),
                evidence="junit",
                satisfied_by="Upload a JUnit report in which every test passed.",
                max_age_hours=72,
            ),
            Gate("pinned", 'item.digest.startsWith("sha256:")', on_fail=GateFailureAction.WARN),
        ),
        approvals=(
            ApprovalRule("engineering", 2, title="Engineering", roles=("engineering",)),
            ApprovalRule("risk", 1, teams=("risk",), users=("rita", "remo")),
        ),
        requires=PromotionRequirement(("staging",), 24),
        unknown_authors=UnknownAuthorsAction.ALLOW,
        approval_ttl_hours=48,
        request_ttl_hours=168,
        description="For production.\nAsk Risk before you change it.",
    )


def test_defaults_are_strict():
    policy = Policy.from_document(SMALLEST)
    assert policy.unknown_authors is UnknownAuthorsAction.BLOCK
    gate = Policy.from_document(with_gate()).gates[0]
    assert gate.on_fail is GateFailureAction.BLOCK
    assert gate.applies_to == GateArtifactSelector()


def test_unknown_schema_version_is_rejected():
    with pytest.raises(ValueError, match=r"not a gatehouse\.policy/v1"):
        Policy.from_document({**SMALLEST, "schema": "gatehouse.policy/v2"})


def test_valid_document_has_digest():
    assert canonical_digest(FULL).startswith("sha256:")


@pytest.mark.parametrize(
    ("change", "path", "message"),
    [
        ({"schema": "v2"}, "$.schema", '"v2" must be gatehouse.policy/v1.'),
        ({"gatez": []}, "$.gatez", "did you mean gates?"),
        ({"zzz": 1}, "$.zzz", "valid values: approval_ttl_hours, approvals"),
        ({"gates": {}}, "$.gates", "{} must be a list."),
        ({"approvals": None}, "$.approvals", "null must be a list."),
        ({"gates": [[]]}, "$.gates[0]", "must be an object"),
        ({"approval_ttl_hours": "2"}, "$.approval_ttl_hours", '"2" must be a whole number.'),
        ({"approval_ttl_hours": True}, "$.approval_ttl_hours", "must be a whole number"),
        ({"approval_ttl_hours": 0}, "$.approval_ttl_hours", "The minimum is 1"),
        ({"request_ttl_hours": 9000}, "$.request_ttl_hours", "The maximum is 8760"),
        ({"description": "x" * 2001}, "$.description", "longer than 2000"),
        ({"description": 7}, "$.description", "must be text"),
        ({"gates": [{}] * 51}, "$.gates", "more than 50 entries"),
        (
            {"separation_of_duties": {"sealer_may_approve": True}},
            "$.separation_of_duties.sealer_may_approve",
            "cannot be configured",
        ),
        (
            {"separation_of_duties": {"unknown_authors": "warn"}},
            "$.separation_of_duties.unknown_authors",
            '"warn" is not one of block, allow.',
        ),
        (
            {"requires": {"verified_in": ["Staging"]}},
            "$.requires.verified_in[0]",
            "is not a valid name",
        ),
        (
            {"requires": {"verified_in": ["a", "a"]}},
            "$.requires.verified_in",
            "contains duplicates",
        ),
        (
            {"requires": {"soak_hours": 2}},
            "$.requires.soak_hours",
            "soak_hours requires verified_in",
        ),
    ],
)
def test_problem_is_reported_with_path(change, path, message):
    errors = [error for error in problems({**SMALLEST, **change}) if error.path == path]
    assert errors
    assert message in errors[0].sentence


@pytest.mark.parametrize(
    ("gate", "path", "message"),
    [
        ({"name": "Not A Name"}, "name", "is not a valid name"),
        ({"name": ""}, "name", "is not a valid name"),
        ({"name": "x\n"}, "name", "control character"),
        ({"title": ""}, "title", "must not be empty"),
        ({"applies_to": {"kinds": ["container"]}}, "applies_to.kinds[0]", "not one of image"),
        ({"applies_to": {"kinds": []}}, "applies_to.kinds", "must not be empty"),
        ({"applies_to": {"kind": ["image"]}}, "applies_to.kind", "did you mean kinds?"),
        ({"evidence": "juint"}, "evidence", "did you mean junit?"),
        ({"evidence": "zzz"}, "evidence", "valid values: junit, metrics, sarif."),
        ({"evidence": 7}, "evidence", "is not a valid evidence kind"),
        ({"on_fail": "ignore"}, "on_fail", "not one of block, warn"),
        ({"max_age_hours": 24}, "max_age_hours", "reads no evidence"),
        ({"expression": ""}, "expression", "must not be empty"),
        ({"expression": "evidence.coverage =>"}, "expression", "line 1, column 19"),
        ({"expression": "1 + 1"}, "expression", "returns a number"),
        ({"expression": "x" * 2001}, "expression", "longer than 2000"),
        ({"expression": "false"}, "expression", "never true"),
        ({"expression": "1 / 0 == 1.0"}, "expression", "decimal point"),
        ({"expression": "1.0 / 0 == 1.0"}, "expression", "never true"),
        ({"expression": "evidence.x > 1"}, "expression", "specifies no evidence kind"),
        (
            {"expression": "item.colour == 'red'"},
            "expression",
            "item has no field colour. Available fields: art",
        ),
        ({"expression": "release.name == ''"}, "expression", "release has no field name"),
        ({"expression": "environment.x"}, "expression", "environment has no field x"),
        ({"expression": "item.version == '\0'"}, "expression", "control character"),
    ],
)
def test_invalid_gate_is_rejected(gate, path, message):
    problem = only_problem(with_gate(**gate))
    assert problem.path == f"$.gates[0].{path}"
    assert message in problem.sentence


def test_expression_can_span_lines():
    assert problems(with_gate(expression="item.kind == 'image'\n\t&& true // why not")) == []


@pytest.mark.parametrize("missing", ["schema", "gates", "approvals"])
def test_schema_gates_and_approvals_are_required(missing):
    document = {name: value for name, value in SMALLEST.items() if name != missing}
    assert only_problem(document) == PolicyProblem(f"$.{missing}", f"{missing} is missing.")


@pytest.mark.parametrize("section", ["gates", "approvals"])
def test_duplicate_name_is_rejected(section):
    twice = copy.deepcopy(FULL)
    twice[section].append(twice[section][0])
    assert only_problem(twice) == PolicyProblem(
        f"$.{section}[2].name", f"The name {FULL[section][0]['name']} is used twice."
    )


@pytest.mark.parametrize("document", [None, [], "x", 7, True])
def test_policy_must_be_an_object(document):
    assert only_problem(document) == PolicyProblem("$", "A policy must be a JSON object.")


@pytest.mark.parametrize(
    ("document", "path"),
    [
        ({**SMALLEST, "approval_ttl_hours": 2.0}, "$.approval_ttl_hours"),
        ({**SMALLEST, "é": 1}, "$"),
        ({**SMALLEST, "description": "\ud800"}, "$.description"),
        ({**SMALLEST, "approval_ttl_hours": 2**60}, "$.approval_ttl_hours"),
    ],
)
def test_value_without_canonical_json_is_rejected(document, path):
    problem = only_problem(document)
    assert problem.path == path
    assert problem.sentence.startswith("The value ")


def test_all_problems_are_reported_together():
    document = with_gate(expression="evidence.x > 1")
    document["approvals"] = [{"name": "r", "roles": ["nobody"], "required": 1}]
    assert [error.path for error in problems(document)] == [
        "$.gates[0].expression",
        "$.approvals[0].roles[0]",
    ]
    assert str(problems(document)[0]).startswith("$.gates[0].expression: ")


def test_evidence_kinds_are_checked_only_when_known():
    document = with_gate(evidence="cyclonedx")
    assert validate(document, known_roles=ROLES) == []
    assert problems(document)


def test_schema_is_valid_and_every_keyword_has_a_message():
    Draft202012Validator.check_schema(load_policy_schema())
    structure = {"$ref", "properties", "items", "additionalProperties", "required", "if", "else"}
    notes = {"$schema", "$id", "$defs", "title", "description"}
    used = set()

    def walk(schema):
        used.update(schema)
        for name in ("properties", "$defs"):
            for child in schema.get(name, {}).values():
                walk(child)
        for child in map(schema.get, ("items", "else")):
            if child:
                walk(child)

    walk(load_policy_schema())
    assert used - structure - notes <= set(_MESSAGE_BUILDERS)


def test_rollback_section_needs_approvals_or_immediate():
    document = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}
    [problem] = find_schema_problems(document | {"rollback": {}})
    assert "approvals" in str(problem)
    assert not find_schema_problems(document | {"rollback": {"immediate": {"roles": ["on-call"]}}})


values = st.recursive(
    st.none() | st.booleans() | st.integers(-3, 30) | st.floats() | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(
            st.sampled_from(
                ["schema", "gates", "approvals", "name", "users", "required", "expression", "roles"]
            )
            | st.text(max_size=3),
            inner,
            max_size=4,
        )
    ),
    max_leaves=12,
)


@given(st.sampled_from(sorted(FULL)), values)
def test_validation_handles_arbitrary_documents(name, value):
    document = json.loads(json.dumps(FULL)) | {name: value}
    errors = problems(document)
    if not errors:
        Policy.from_document(document)
    for problem in errors:
        assert problem.path.startswith("$")
        assert problem.sentence.strip()
