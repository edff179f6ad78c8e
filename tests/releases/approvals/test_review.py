"""The review rule, compared with a literal count for each commit."""

from dataclasses import replace

from hypothesis import given, settings
from hypothesis import strategies as st

from releases.policy.quorum import QuorumRule, solve_quorum
from releases.policy.review import ReviewProgress

PEOPLE = frozenset(range(5))
groups = st.frozensets(st.sampled_from(sorted(PEOPLE)))
rule_specs = st.tuples(groups, st.integers(1, 2), st.none() | groups)


@settings(derandomize=True, max_examples=300, deadline=None)
@given(st.lists(groups, max_size=4), groups, groups, st.integers(1, 3), st.booleans())
def test_every_commit_needs_other_people(commits, endorsers, reviewers, required, has_unknown):
    authors = {person: frozenset({person}) for commit in commits for person in commit - endorsers}
    review = ReviewProgress([QuorumRule("rule", required, PEOPLE)], endorsers, authors, has_unknown)

    def is_met(people):
        counts = [len(people - commit) + max(len(people & commit) - 1, 0) for commit in commits]
        return min([len(people - endorsers), *counts]) >= required and len(people) > has_unknown

    assert review.with_reviewers(reviewers).quorum.met == is_met(reviewers)
    assert bool(review.check_feasibility()) == is_met(PEOPLE)
    review = review.with_reviewers(reviewers)
    while needed := review.get_needed_people():
        assert not review.quorum.met
        review = review.with_reviewers({min(needed)})
    assert review.quorum.met == is_met(PEOPLE), "Asking those who are needed leads to a dead end."


@settings(derandomize=True, max_examples=500, deadline=None)
@given(st.lists(rule_specs, min_size=1, max_size=3), groups, groups, st.booleans(), st.randoms())
def test_scoped_rules_have_no_dead_end(specs, authors, endorsers, has_unknown, random):
    rules = [QuorumRule(str(i), count, members) for i, (members, count, _) in enumerate(specs)]
    scopes = {str(i): scope for i, (*_, scope) in enumerate(specs) if scope is not None}
    review = ReviewProgress(
        rules,
        endorsers,
        {pk: frozenset({pk}) for pk in authors - endorsers},
        has_unknown,
        scopes=scopes,
    ).with_substitutes(PEOPLE)
    review = replace(review, endorsers=endorsers & review.everyone)
    seats = sum(rule.required for rule in rules)
    has_members = solve_quorum(rules, PEOPLE - endorsers).met
    if has_members and seats < len(PEOPLE):
        assert review.check_feasibility(), "One more person must always be enough."
    while needed := review.get_needed_people():
        assert needed & endorsers <= review.get_useful_endorsers()
        review = review.with_reviewers({random.choice(sorted(needed))})
    assert review.quorum.met == bool(review.check_feasibility())
    if not review.quorum.met:
        return

    assert solve_quorum(rules, review.reviewers - endorsers).met, "A rule's own count fell."
    for rule in rules:
        for author in authors & scopes.get(rule.name, authors):
            assert len(review.reviewers - {author}) >= rule.required
    # Released verifiers count the assigned approvers and the endorsers.
    counted = len(review.quorum.assignment.keys() | (review.reviewers & endorsers))
    assert counted >= seats + bool(review.get_approvers_of_own_work())
    assert counted > has_unknown


def test_unknown_author_adds_nobody_to_two_rules():
    rules = [QuorumRule("code", 1, frozenset({1, 2})), QuorumRule("risk", 1, frozenset({3}))]
    review = ReviewProgress(rules, needs_two_people=True)
    assert review.counts == {"code": (0, 1), "risk": (0, 1)}
    assert review.with_reviewers({1}).get_needed_people() == {3}
    assert review.with_reviewers({1, 3}).quorum.met
