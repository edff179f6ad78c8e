"""A policy's document as people read it."""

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
    ("changes", "said"),
    [
        (
            {},
            (
                "For every item of the release. Reads the newest JUnit report of each check; "
                "without one it blocks."
            ),
        ),
        (
            {"applies_to": {"kinds": ["image", "model"], "artifacts": ["api-*", "web"]}},
            "For every container image and model named api-* or web of the release.",
        ),
        ({"max_age_hours": 1}, "at most 1 hour old"),
        ({"max_age_hours": 36}, "at most 36 hours old"),
        ({"max_age_hours": 24}, "at most 1 day old"),
        ({"on_fail": "warn"}, "A definite no only warns."),
        ({"evidence": None, "expression": "item.kind == 'image'"}, "Reads no report."),
    ],
)
def test_a_gate_says_what_it_reads_and_about_what(changes, said):
    [section] = describe_gates(policy(gates=[gate(**changes)]))
    assert said in " ".join(section.sentences)


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"satisfied_by": "Run the suite."}, "Run the suite."),
        ({}, "Upload a JUnit report for which the rule holds."),
        ({"evidence": None}, "Only an item for which the rule holds satisfies this gate."),
    ],
)
def test_a_gate_says_what_would_satisfy_it(changes, said):
    [section] = describe_gates(policy(gates=[gate(**changes)]))
    assert section.remedy == said


@pytest.mark.parametrize(
    ("who", "said"),
    [
        ({"required": 1, "roles": ["security"]}, "1 person with the role security."),
        (
            {"required": 2, "roles": ["a", "b"], "teams": ["t"], "users": ["tom"]},
            "2 different people, each with the role a or b, or in the team t, or called tom.",
        ),
    ],
)
def test_a_rule_says_how_many_of_whom(who, said):
    [section] = describe_approval_rules(policy(approvals=[{"name": "rule", **who}]))
    assert section.sentences == (said,)


def test_requirements_and_durations_are_sentences():
    said = describe_promotion_requirements(
        policy(requires={"verified_in": ["staging"], "soak_hours": 48})
    )
    assert said == [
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
    assert "whoever holds the role may sign nevertheless" in duties[1]
    assert duties[2:] == [
        "An approval runs out after 5 hours.",
        "A change request that is not approved expires after 3 days.",
    ]


def test_a_document_is_laid_out_in_the_order_in_which_people_write():
    stored = {"gates": [{"expression": "true", "name": "a"}], "zzz": 1, "schema": "s"}
    assert list(order_policy_fields(stored)) == ["schema", "gates", "zzz"]
    assert list(order_policy_fields(stored)["gates"][0]) == ["name", "expression"]


def test_a_comparison_names_what_is_new_gone_changed_and_the_same():
    old = policy(gates=[gate(), gate(name="gone")], description="Before")
    new = policy(gates=[gate(max_age_hours=24), gate(name="new")])
    changes = {(one.kind, one.name): one.change for one in diff_policies(old, new)}
    assert changes == {
        ("Gate", "tests"): "changed",
        ("Gate", "new"): "added",
        ("Gate", "gone"): "removed",
        ("Rules about people", "Separation of duties"): "unchanged",
        ("Text", "Description"): "removed",
    }
