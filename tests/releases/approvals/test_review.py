"""The review rule, compared with a literal count for each commit."""

from hypothesis import given, settings
from hypothesis import strategies as st

from releases.policy.quorum import QuorumRule
from releases.policy.review import ReviewProgress

PEOPLE = frozenset(range(5))
groups = st.frozensets(st.sampled_from(sorted(PEOPLE)))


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
