"""Human-readable descriptions of a policy document."""

import pytest

from releases.policy.document import Policy
from releases.policy.document.descriptions import (
    describe_approval_rules,
    describe_gates,
    describe_promotion_requirements,
    describe_separation_of_duties,
    order_policy_fields,
)
from releases.policy.document.difference import diff_policies


def policy(**changes):
    return Policy.from_document(
        {"schema": "gatehouse.policy/v1", "gates": [], "approvals": [], **changes}
    )


def gate(**changes):
    return {"name": "tests", "expression": "evidence.failed == 0", "evidence": "junit", **changes}


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        (
            {},
            (
                "Applies to every item in the release. Reads the newest JUnit report of each check, "
                "and blocks if there is none."
            ),
        ),
        (
            {"applies_to": {"kinds": ["image", "model"], "artifacts": ["api-*", "web"]}},
            "Applies to every container image and model named api-* or web in the release.",
        ),
        ({"max_age_hours": 1}, "at most 1 hour old"),
        ({"max_age_hours": 36}, "at most 36 hours old"),
        ({"max_age_hours": 24}, "at most 1 day old"),
        ({"on_fail": "warn"}, "A failure only produces a warning."),
        ({"evidence": None, "expression": "item.kind == 'image'"}, "Reads no report."),
    ],
)
def test_gate_description_includes_scope_and_evidence(changes, expected):
    [section] = describe_gates(policy(gates=[gate(**changes)]))
    assert expected in " ".join(section.sentences)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"satisfied_by": "Run the suite."}, "Run the suite."),
        ({}, "Upload a JUnit report that satisfies the rule."),
        ({"evidence": None}, "The item must satisfy the rule."),
    ],
)
def test_gate_description_includes_remedy(changes, expected):
    [section] = describe_gates(policy(gates=[gate(**changes)]))
    assert section.remedy == expected


@pytest.mark.parametrize(
    ("who", "expected"),
    [
        ({"required": 1, "roles": ["security"]}, "1 user with the role security."),
        (
            {"required": 2, "roles": ["a", "b"], "teams": ["t"], "users": ["tom"]},
            "2 different users, each with the role a or b, or in the team t, or named tom.",
        ),
    ],
)
def test_approval_rule_description_includes_count_and_approvers(who, expected):
    [section] = describe_approval_rules(policy(approvals=[{"name": "rule", **who}]))
    assert section.sentences == (expected,)


def test_promotion_requirements_and_durations_are_described():
    descriptions = describe_promotion_requirements(
        policy(requires={"verified_in": ["staging"], "soak_hours": 48})
    )
    assert descriptions == [
        "The same release was deployed to staging and verified there.",
        "It has run there for 2 days.",
    ]
    assert describe_promotion_requirements(policy()) == []
    duties = describe_separation_of_duties(
        policy(
            separation_of_duties={"unknown_authors": "allow"},
            approval_ttl_hours=5,
            request_ttl_hours=72,
        )
    )
    assert "Approval is allowed even if the author" in duties[1]
    assert duties[2:] == [
        "An approval expires after 5 hours.",
        "A change request that is not approved expires after 3 days.",
    ]


def test_policy_fields_are_ordered_for_display():
    stored = {"gates": [{"expression": "true", "name": "a"}], "zzz": 1, "schema": "s"}
    assert list(order_policy_fields(stored)) == ["schema", "gates", "zzz"]
    assert list(order_policy_fields(stored)["gates"][0]) == ["name", "expression"]


def test_diff_lists_added_removed_changed_and_unchanged_sections():
    old = policy(gates=[gate(), gate(name="gone")], description="Before")
    new = policy(gates=[gate(max_age_hours=24), gate(name="new")])
    changes = {(section.kind, section.name): section.change for section in diff_policies(old, new)}
    assert changes == {
        ("Gate", "tests"): "changed",
        ("Gate", "new"): "added",
        ("Gate", "gone"): "removed",
        ("Approver restrictions", "Separation of duties"): "unchanged",
        ("Text", "Description"): "removed",
    }
