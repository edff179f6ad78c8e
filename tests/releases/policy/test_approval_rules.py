"""Unsatisfiable approval rules are rejected when the policy is saved."""

import pytest

from releases.policy.document import PolicyProblem, validate

ROLES = frozenset({"engineering", "security", "product-owner", "risk-and-compliance"})
SMALLEST = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}


def problems(document):
    return validate(document, known_roles=ROLES)


def with_rules(*rules):
    return {**SMALLEST, "approvals": list(rules)}


def only_problem(document):
    errors = problems(document)
    assert len(errors) == 1, errors
    return errors[0]


@pytest.mark.parametrize("name", ["name", "required"])
def test_name_and_required_are_mandatory(name):
    rule = {"name": "r", "roles": ["security"], "required": 1}
    del rule[name]
    assert only_problem(with_rules(rule)).path == f"$.approvals[0].{name}"


@pytest.mark.parametrize("required", [0, -1, 21, 1.5, "1", True, None])
def test_required_must_be_integer_in_range(required):
    rule = {"name": "r", "roles": ["security"], "required": required}
    assert only_problem(with_rules(rule)).path == "$.approvals[0].required"


def test_rule_without_approvers_is_rejected():
    for approvers in ({}, {"roles": []}, {"roles": [], "teams": [], "users": []}):
        problem = only_problem(with_rules({"name": "r", "required": 1, **approvers}))
        assert problem.sentence == "The rule r has no approvers. Specify roles, teams or users."


def test_unknown_role_is_rejected():
    problem = only_problem(with_rules({"name": "r", "roles": ["secruity"], "required": 1}))
    assert problem == PolicyProblem(
        "$.approvals[0].roles[0]", "Unknown role secruity; did you mean security?"
    )


def test_requiring_more_approvals_than_named_users_is_rejected():
    problem = only_problem(with_rules({"name": "r", "users": ["ann"], "required": 2}))
    assert problem == PolicyProblem(
        "$.approvals[0].required", "Rule r needs 2 approvers, but only one user is eligible for it."
    )


def test_rule_with_team_can_require_more_than_named_users():
    rule = {"name": "r", "users": ["ann"], "teams": ["ops"], "required": 2}
    assert problems(with_rules(rule)) == []


def test_rules_competing_for_same_users_are_rejected():
    rules = [
        {"name": "a", "users": ["ann", "bob"], "required": 1},
        {"name": "b", "users": ["bob", "ann"], "required": 1},
        {"name": "c", "users": ["ann", "bob"], "required": 1},
        {"name": "d", "users": ["dan"], "required": 1},
    ]
    assert problems(with_rules(*rules[:2])) == []
    problem = only_problem(with_rules(*rules))
    assert problem.path == "$.approvals"
    assert problem.sentence == (
        "Rules a, b and c together need 3 different approvers, but only 2 users are eligible for them."
        " Each approver counts for one rule only."
    )


def test_duplicate_rule_name_is_reported():
    rule = {"name": "a", "users": ["ann"], "required": 1}
    assert "used twice" in only_problem(with_rules(rule, rule)).sentence
