"""Decide whether someone other than its author has reviewed every part of a change.

Under cross review, the approval rules must be met, and must still be met without each author in turn. That
gives every commit the required approvals from other people, and lets two people who share a commit cover it.
It needs no commit list, so missing or truncated lists change nothing.

An endorsement takes the place of an author who is left out, and counts as a second person. It never counts
toward a rule's own number of approvals.
"""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from functools import cached_property

from releases.policy.quorum import (
    Quorum,
    QuorumFeasibility,
    QuorumRule,
    check_quorum_feasibility,
    find_needed_approvers,
    get_delegation_partners,
    solve_quorum,
)


@dataclass(frozen=True)
class ReviewProgress:
    """The approvals and endorsements of one change, and what they still lack.

    Attributes:
        rules: with the users who may approve or endorse.
        endorsers: those of them who may only endorse.
        authors: under cross review, each author → the author and their delegates.
        needs_two_people: whether an author is unknown, and could be any one reviewer.
        reviewers: the users who have approved or endorsed.
    """

    rules: Sequence[QuorumRule[int]] = ()
    endorsers: frozenset[int] = frozenset()
    authors: Mapping[int, frozenset[int]] = field(default_factory=dict)
    needs_two_people: bool = False
    reviewers: frozenset[int] = frozenset()

    @cached_property
    def quorum(self) -> Quorum[int]:
        """The progress of each rule, for the part of the change that lacks most."""
        own = solve_quorum(self._approval_rules, self.reviewers)
        others = [self._solve_without(group) for group in self._reviewing_authors]
        assignment = dict(own.assignment)
        if others or self.needs_two_people:  # then approvals beyond a rule's count matter too
            for rule in self._approval_rules:
                assignment = dict.fromkeys(rule.eligible & self.reviewers, rule.name) | assignment
        missing = [
            max(rule.missing for rule in rows)
            for rows in zip(own.rules, *(row.rules for row in others), strict=True)
        ]
        if missing and not any(missing) and self.lacks_second_person:
            missing[0] = 1
        rules = tuple(
            replace(
                rule,
                given=rule.required - count,
                missing=count,
                signed_by=tuple(pk for pk in sorted(assignment) if assignment[pk] == rule.name),
            )
            for rule, count in zip(own.rules, missing, strict=True)
        )
        return Quorum(not any(missing), rules, assignment)

    @property
    def lacks_second_person(self) -> bool:
        return self.needs_two_people and not solve_quorum(self._two_people, self.reviewers).met

    @property
    def may_need_extra_reviewers(self) -> bool:
        """Whether each rule's own number of approvals may not be enough."""
        return self.needs_two_people or bool(self.authors)

    def with_reviewers(self, people: AbstractSet[int]) -> "ReviewProgress":
        return replace(self, reviewers=self.reviewers | people)

    def for_one_approval(self, reviewers: frozenset[int]) -> "ReviewProgress":
        """Return the progress of a decision that one approver of any rule can make."""
        rules = [replace(rule, required=1, eligible=self._everyone) for rule in self.rules[:1]]
        return replace(self, rules=rules, reviewers=reviewers)

    def get_unreviewed_authors(self) -> dict[str, list[int]]:
        """Return rule name → the authors whose commits still need someone else."""
        found: dict[str, list[int]] = {}
        for author, group in self.authors.items():
            for rule in self._solve_without(group).rules:
                if rule.missing:
                    found.setdefault(rule.name, []).append(author)
        return found

    def get_useful_endorsers(self) -> frozenset[int]:
        """Return the users whose endorsement can count, now or after someone's approval."""
        approvers = self._everyone - self.endorsers
        groups = [group for group in self.authors.values() if group & approvers]
        return frozenset(
            person
            for person in self.endorsers - self.reviewers
            if self.needs_two_people or any(person not in group for group in groups)
        )

    def get_sole_author(self) -> frozenset[int]:
        """Return the only author and their delegates, if there is nothing else for them to review."""
        if len(self.authors) != 1 or self.endorsers or self.needs_two_people:
            return frozenset()
        return frozenset(*self.authors.values())

    def get_needed_people(self) -> frozenset[int]:
        """Return the users to ask. Endorsers are asked once an approval depends on them."""
        return self._needed_people

    @cached_property
    def _needed_people(self) -> frozenset[int]:
        needed = set(find_needed_approvers(self._approval_rules, self.reviewers))
        if not self.may_need_extra_reviewers:
            return frozenset(needed)
        needed -= self.get_sole_author()
        for group in self._reviewing_authors:
            needed |= find_needed_approvers(_without(self.rules, group), self.reviewers)
        if self.needs_two_people and self.reviewers - self.endorsers:
            needed |= find_needed_approvers(self._two_people, self.reviewers)
        if not self.with_reviewers(self._everyone - self.endorsers).quorum.met:
            needed |= self.get_useful_endorsers()
        return frozenset(needed)

    @cached_property
    def counts(self) -> dict[str, tuple[int, int]]:
        """Rule name → the people who have reviewed, and the fewest that must. Every surface shows these."""
        best = self
        authors = {person for group in self.authors.values() for person in group}
        while self.may_need_extra_reviewers and not best.quorum.met:
            if not (people := best.get_needed_people() - best.reviewers):
                break
            best = best.with_reviewers(
                {min(people, key=lambda pk: (pk in self.endorsers, pk in authors, pk))}
            )
        return {
            now.name: (
                given,
                max(given + now.missing, needed + then.missing) if now.missing else given,
            )
            for now, then, given, needed in zip(
                self.quorum.rules,
                best.quorum.rules,
                self.reviewer_counts,
                best.reviewer_counts,
                strict=True,
            )
        }

    @property
    def reviewer_counts(self) -> list[int]:
        endorsed = self.endorsers & self.reviewers
        return [
            max(progress.given, len(progress.signed_by) + len(endorsed & rule.eligible))
            for rule, progress in zip(self.rules, self.quorum.rules, strict=True)
        ]

    def get_counted_once(self) -> set[int]:
        """Return the people whose approval would add nothing to that of their delegate or principal."""
        partners = {
            partner
            for person in self.reviewers
            for partner in get_delegation_partners(person, self.rules)
        }
        return partners and partners - self.reviewers - self.get_needed_people()

    def check_feasibility(self, absent: AbstractSet[int] = frozenset()) -> QuorumFeasibility:
        """Check whether the change would be approved if everyone else approved or endorsed it."""
        checks = [("", self._approval_rules)]
        checks += [
            ("An author's commits need approval from someone else. ", _without(self.rules, group))
            for group in self.authors.values()
        ]
        for prefix, rules in checks:
            if not (result := check_quorum_feasibility(_without(rules, absent))):
                return replace(result, message=prefix + result.message)
        if self.with_reviewers(self._everyone - absent).lacks_second_person:
            message = (
                "An author is unknown, so two people must review this change, but only one is "
                "eligible. Matching the author to an account also resolves this."
            )
            return QuorumFeasibility(possible=False, message=message)
        return QuorumFeasibility(possible=True)

    def _solve_without(self, people: frozenset[int]) -> Quorum[int]:
        return solve_quorum(self.rules, self.reviewers - people)

    @cached_property
    def _approval_rules(self) -> list[QuorumRule[int]]:
        return _without(self.rules, self.endorsers)

    @property
    def _reviewing_authors(self) -> list[frozenset[int]]:
        """Leaving out any other author changes nothing."""
        approvers = self.reviewers - self.endorsers
        return [group for group in self.authors.values() if group & approvers]

    @cached_property
    def _everyone(self) -> frozenset[int]:
        return frozenset(person for rule in self.rules for person in rule.eligible)

    @property
    def _two_people(self) -> list[QuorumRule[int]]:
        return [replace(rule, required=2, eligible=self._everyone) for rule in self.rules[:1]]


def _without(rules: Sequence[QuorumRule[int]], people: AbstractSet[int]) -> list[QuorumRule[int]]:
    return [replace(rule, eligible=rule.eligible - people) for rule in rules]
