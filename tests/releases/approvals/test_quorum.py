"""Quorum is a matching of approvers to rules: each approval counts toward one rule only."""

import itertools
import random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from releases.policy.quorum import (
    Quorum,
    QuorumRule,
    check_quorum_feasibility,
    find_needed_approvers,
    solve_quorum,
)

PEOPLE = ["ann", "bob", "cyd", "dan", "eve", "fay"]


def rule(name, required, *eligible):
    return QuorumRule(name, required, frozenset(eligible))


@st.composite
def rule_sets(draw, max_rules=4):
    count = draw(st.integers(0, max_rules))
    return [
        QuorumRule(
            f"rule-{n}", draw(st.integers(1, 3)), frozenset(draw(st.sets(st.sampled_from(PEOPLE))))
        )
        for n in range(count)
    ]


people = st.sets(st.sampled_from(PEOPLE))


def can_be_met(rules, approvers):
    """Check every assignment of approvers to rules by brute force."""
    seats = [entry for entry in rules for _ in range(entry.required)]
    return any(
        all(person in seat.eligible for person, seat in zip(chosen, seats, strict=True))
        for chosen in itertools.permutations(sorted(approvers), len(seats))
    )


def max_counted_approvals(rules, approvers):
    """Return the maximum number of approvals that count, by brute force."""
    if not approvers:
        return 0
    first, *others = sorted(approvers)
    best = max_counted_approvals(rules, others)
    for index, definition in enumerate(rules):
        if definition.required and first in definition.eligible:
            left = list(rules)
            left[index] = Seats(definition.required - 1, definition.eligible)
            best = max(best, 1 + max_counted_approvals(left, others))
    return best


class Seats:
    def __init__(self, required, eligible):
        self.required = required
        self.eligible = eligible


def test_early_approver_eligible_for_two_rules_is_reassigned():
    rules = [rule("engineering", 1, "ann", "bob"), rule("security", 1, "ann")]
    assert not solve_quorum(rules, {"ann"}).met
    both = solve_quorum(rules, {"ann", "bob"})
    assert both.met
    assert both.assignment == {"ann": "security", "bob": "engineering"}


def test_approver_counts_for_one_rule():
    rules = [rule("engineering", 1, "ann"), rule("security", 1, "ann")]
    quorum = solve_quorum(rules, {"ann"})
    assert not quorum.met
    assert sum(entry.given for entry in quorum.rules) == 1


def test_counts_are_not_summed_over_rules():
    rules = [rule("engineering", 1, "ann", "bob"), rule("security", 1, "sue")]
    quorum = solve_quorum(rules, {"ann", "bob"})
    assert not quorum.met
    assert [(entry.name, entry.given, entry.missing) for entry in quorum.rules] == [
        ("engineering", 1, 0),
        ("security", 0, 1),
    ]


def test_rule_requiring_two_needs_two_approvers():
    rules = [rule("security", 2, "ann", "bob", "cyd")]
    assert not solve_quorum(rules, {"ann"}).met
    quorum = solve_quorum(rules, {"ann", "cyd"})
    assert quorum.met
    assert quorum.rules[0].signed_by == ("ann", "cyd")


def test_extra_approvals_do_not_count():
    quorum = solve_quorum([rule("security", 1, "ann", "bob")], {"ann", "bob"})
    assert quorum.rules[0].given == 1
    assert len(quorum.assignment) == 1


def test_ineligible_approver_does_not_count():
    assert not solve_quorum([rule("security", 1, "ann")], {"mallory"}).met


def test_rule_without_eligible_approvers_is_not_met():
    assert not solve_quorum([rule("security", 1)], {"ann"}).met


def test_quorum_without_rules_is_met():
    assert solve_quorum([], frozenset()) == Quorum(met=True, rules=(), assignment={})
    assert check_quorum_feasibility([])


def test_approval_goes_to_rule_with_fewest_eligible_approvers():
    rules = [rule("any-engineer", 1, *PEOPLE), rule("the-owner", 1, "ann")]
    assert solve_quorum(rules, {"ann"}).assignment == {"ann": "the-owner"}


def test_long_chain_of_reassignments_is_found():
    rules = [rule(f"r{n}", 1, n, n + 1) for n in range(200)]
    assert solve_quorum(rules, set(range(1, 201))).met
    assert not solve_quorum(rules, set(range(1, 200))).met


def test_approver_ids_can_be_integers():
    assert solve_quorum([QuorumRule("r", 1, frozenset({7}))], {7}).assignment == {7: "r"}


def test_duplicate_rule_names_are_rejected():
    with pytest.raises(ValueError, match="same name"):
        solve_quorum([rule("r", 1, "ann"), rule("r", 1, "bob")], set())


@pytest.mark.parametrize("required", [0, -1])
def test_rule_must_require_at_least_one_approver(required):
    with pytest.raises(ValueError, match="at least one approver"):
        rule("r", required, "ann")


@given(rule_sets(3), people)
@settings(max_examples=300)
@pytest.mark.slow
def test_quorum_matches_brute_force(rules, approvers):
    assert solve_quorum(rules, approvers).met is can_be_met(rules, approvers)


@given(rule_sets(3), people)
@settings(max_examples=300)
@pytest.mark.slow
def test_counted_approvals_are_maximal(rules, approvers):
    given_now = sum(entry.given for entry in solve_quorum(rules, approvers).rules)
    assert given_now == max_counted_approvals(rules, approvers)


@given(rule_sets(), people)
def test_assignment_is_consistent_with_rules(rules, approvers):
    quorum = solve_quorum(rules, approvers)
    by_name = {entry.name: entry for entry in rules}
    for person, name in quorum.assignment.items():
        assert person in approvers
        assert person in by_name[name].eligible
    for definition, status in zip(rules, quorum.rules, strict=True):
        assert status.name == definition.name
        assert status.given + status.missing == status.required == definition.required
        assert status.given == len(status.signed_by) <= definition.required
        assert {p for p, name in quorum.assignment.items() if name == definition.name} == set(
            status.signed_by
        )
    assert quorum.met is all(entry.missing == 0 for entry in quorum.rules)


@given(rule_sets(), people, st.sampled_from(PEOPLE))
@settings(max_examples=400)
@pytest.mark.slow
def test_additional_approval_never_reduces_counts(rules, approvers, one_more):
    before, after = solve_quorum(rules, approvers), solve_quorum(rules, approvers | {one_more})
    for was, now in zip(before.rules, after.rules, strict=True):
        assert now.given >= was.given
    assert after.met or not before.met


@given(rule_sets(), people, st.randoms())
def test_order_of_rules_and_approvals_does_not_matter(rules, approvers, order):
    shuffled_rules, shuffled_people = list(rules), sorted(approvers)
    order.shuffle(shuffled_rules)
    order.shuffle(shuffled_people)
    first, other = (
        solve_quorum(rules, approvers),
        solve_quorum(shuffled_rules, set(shuffled_people)),
    )
    assert first.assignment == other.assignment
    assert set(first.rules) == set(other.rules)


@given(rule_sets())
@settings(max_examples=300)
def test_feasibility_matches_brute_force(rules):
    feasibility = check_quorum_feasibility(rules)
    assert bool(feasibility) is can_be_met(rules, PEOPLE)
    if not feasibility:
        tight = [entry for entry in rules if entry.name in feasibility.rules]
        assert feasibility.needed == sum(entry.required for entry in tight)
        assert feasibility.available == len(frozenset().union(*(entry.eligible for entry in tight)))
        assert feasibility.needed > feasibility.available
        assert all(name in feasibility.message for name in feasibility.rules)


@given(rule_sets(), people)
def test_needed_approvers_are_those_who_increase_the_count(rules, approvers):
    now = max_counted_approvals(rules, approvers)
    assert find_needed_approvers(rules, approvers) == {
        user
        for user in set(PEOPLE) - approvers
        if max_counted_approvals(rules, approvers | {user}) > now
    }


@pytest.mark.parametrize(
    ("rules", "sentence"),
    [
        ([rule("a", 1)], "Rule a needs one approver, but no user is eligible for it."),
        ([rule("a", 2, "ann")], "Rule a needs 2 approvers, but only one user is eligible for it."),
        (
            [rule("a", 3, "ann", "bob"), rule("b", 1, "eve")],
            "Rule a needs 3 approvers, but only 2 users are eligible for it.",
        ),
        (
            [rule("a", 1, "ann"), rule("b", 1, "ann"), rule("c", 1, "ann", "bob", "eve")],
            (
                "Rules a and b together need 2 different approvers, but only one user is eligible for them."
                " Each approver counts for one rule only."
            ),
        ),
    ],
)
def test_infeasible_quorum_message_names_its_rules(rules, sentence):
    assert check_quorum_feasibility(rules).message == sentence


def test_all_competing_rules_are_reported():
    rules = [
        rule("a", 1, "ann"),
        rule("b", 1, "ann", "bob"),
        rule("c", 1, "bob", "cyd"),
        rule("d", 1, "cyd"),
        rule("e", 1, "eve"),
    ]
    feasibility = check_quorum_feasibility(rules)
    assert feasibility.rules == ("a", "b", "c", "d")
    assert (feasibility.needed, feasibility.available) == (4, 3)


def test_quorum_is_solved_for_many_rules_and_approvers():
    rng = random.Random(7)
    crowd = [f"p{n}" for n in range(2000)]
    rules = [QuorumRule(f"r{n}", 20, frozenset(rng.sample(crowd, 500))) for n in range(20)]
    assert check_quorum_feasibility(rules)
    assert solve_quorum(rules, set(crowd)).met
