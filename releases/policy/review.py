"""Decide whether someone other than its author has reviewed every part of a change.

Under cross review, the approval rules must be met, and must still be met when each author in turn is left out
of the rules that cover their work. That gives every commit the required approvals from other people, and lets
two people who share a commit cover it.

An endorsement takes the place of an author who is left out, and counts as a second person. So does any other
approver, if the rules have too few members for that. Neither counts toward a rule's own number of approvals.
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

type Rules = Sequence[QuorumRule[int]]


@dataclass(frozen=True)
class ReviewProgress:
    """The approvals and endorsements of one change, and what they still lack.

    Attributes:
        rules: with their members who may approve or endorse.
        endorsers: the users who may only endorse.
        authors: under cross review, each author → the author and their delegates.
        needs_two_people: whether an author is unknown, and could be any one reviewer.
        reviewers: the users who have approved or endorsed.
        scopes: rule name → the authors whose work it covers. Other rules cover every author's.
        substitutes: the users who can be the additional person, if the rules have too few members.
        understaffed: author → the names of the rules in which a substitute takes their place.
    """

    rules: Rules = ()
    endorsers: frozenset[int] = frozenset()
    authors: Mapping[int, frozenset[int]] = field(default_factory=dict)
    needs_two_people: bool = False
    reviewers: frozenset[int] = frozenset()
    scopes: Mapping[str, frozenset[int]] = field(default_factory=dict)
    substitutes: frozenset[int] = frozenset()
    understaffed: Mapping[int, frozenset[str]] = field(default_factory=dict)

    @cached_property
    def quorum(self) -> Quorum[int]:
        """The progress of each rule, for the part of the change that lacks most."""
        own = self._solve(self._approval_rules)
        others = [self._solve(self._get_rules_for(author)) for author in self._reviewing_authors]
        assignment = dict(own.assignment)
        if others or self.needs_two_people:  # then approvals beyond a rule's count matter too
            for name, people in self._assign_extra(self.reviewers - self.endorsers).items():
                assignment = dict.fromkeys(people, name) | assignment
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

    @cached_property
    def everyone(self) -> frozenset[int]:
        """The users who may approve or endorse."""
        return self.substitutes.union(*(rule.eligible for rule in self.rules))

    def with_reviewers(self, people: AbstractSet[int]) -> ReviewProgress:
        return replace(self, reviewers=self.reviewers | people)

    def with_substitutes(self, people: frozenset[int]) -> ReviewProgress:
        """Admit these users if the members cannot meet the rules without an author, or are one person."""
        if not self.may_need_extra_reviewers or not check_quorum_feasibility(self._approval_rules):
            return self
        found = {author: self._find_understaffed_rules(author, people) for author in self.authors}
        understaffed = {author: names for author, names in found.items() if names}
        if understaffed or self.with_reviewers(self.everyone).lacks_second_person:
            return replace(self, substitutes=people, understaffed=understaffed)
        return self

    def for_one_approval(self, reviewers: frozenset[int]) -> ReviewProgress:
        """Return the progress of a decision that one approver of any rule can make."""
        rules = [replace(rule, required=1, eligible=self.everyone) for rule in self.rules[:1]]
        return ReviewProgress(rules, self.endorsers, self.authors, self.needs_two_people, reviewers)

    def accepts_substitutes(self, rule: QuorumRule[int]) -> bool:
        if self.understaffed:
            return any(rule.name in names for names in self.understaffed.values())
        return bool(self.substitutes) and rule == self.rules[0]

    def get_candidates(self, rule: QuorumRule[int]) -> frozenset[int]:
        """Return the rule's members, and the substitutes if it needs one."""
        return rule.eligible | self.substitutes if self.accepts_substitutes(rule) else rule.eligible

    def get_endorsements(self) -> dict[str, frozenset[int]]:
        """Return rule name → the users whose endorsement is shown with it."""
        return self._assign_extra(self.endorsers & self.reviewers)

    def get_unreviewed_authors(self) -> dict[str, list[int]]:
        """Return rule name → the authors whose work still needs someone else."""
        found: dict[str, list[int]] = {}
        for author in self.authors:
            for rule in self._solve(self._get_rules_for(author)).rules:
                if rule.missing and self._covers(rule.name, author):
                    found.setdefault(rule.name, []).append(author)
        return found

    def get_approvers_of_own_work(self) -> frozenset[int]:
        """Return the authors and delegates who approved, and count for no rule about other people's work."""
        found: set[int] = set()
        for author, group in self.authors.items():
            approvers = group & self.reviewers - self.endorsers
            if not approvers & self._get_members_of_other_rules(author):
                found |= approvers
        return frozenset(found)

    def get_useful_endorsers(self) -> frozenset[int]:
        """Return the users whose endorsement can count, now or after someone's approval."""
        groups = [self.authors[author] for author in self._authors_in_own_rules]
        return frozenset(
            person
            for person in self.endorsers - self.reviewers
            if self._needs_extra_person or any(person not in group for group in groups)
        )

    def get_sole_authors(self) -> frozenset[int]:
        """Return the authors and their delegates who have nothing but their own work to review."""
        if self._needs_extra_person or self.substitutes:
            return frozenset()
        found: set[int] = set()
        for author in self._authors_in_own_rules:
            group = self.authors[author]
            partners = self.endorsers.union(
                *(self.authors[other] for other in self._authors_in_own_rules if other != author)
            )
            if not partners & _find_connected_members(self.rules, group):
                found |= group - self._get_members_of_other_rules(author)
        return frozenset(found)

    def get_needed_people(self) -> frozenset[int]:
        """Return the users to ask. Endorsers are asked once an approval depends on them."""
        return self._needed_people

    @cached_property
    def _needed_people(self) -> frozenset[int]:
        if self.quorum.met:
            return frozenset()
        needed = set(find_needed_approvers(self._approval_rules, self.reviewers))
        if not self.may_need_extra_reviewers:
            return frozenset(needed)
        for author in self._reviewing_authors:
            needed |= find_needed_approvers(self._get_rules_for(author), self.reviewers)
        if self._needs_extra_person and (self.substitutes or self.reviewers - self.endorsers):
            needed |= find_needed_approvers(self._two_people, self.reviewers) - self._get_surplus()
        if self.with_reviewers(self.everyone - self.endorsers).quorum.met:
            needed -= self.endorsers if self.reviewers <= self.endorsers else set()
        else:
            needed |= self.get_useful_endorsers()
        useless = self.endorsers - self.get_useful_endorsers()
        return frozenset(needed - useless - self.get_sole_authors())

    def _get_surplus(self) -> frozenset[int]:
        """Return the substitutes once one has reviewed, because the other person must be a member."""
        outsiders = self.substitutes.difference(*(rule.eligible for rule in self.rules))
        return outsiders if outsiders & self.reviewers else frozenset()

    @cached_property
    def counts(self) -> dict[str, tuple[int, int]]:
        """Rule name → the people who have reviewed, and the fewest that must. Every surface shows these."""
        best = self
        authors = {pk for author in self._authors_in_own_rules for pk in self.authors[author]}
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
        endorsements = self.get_endorsements()
        return [
            max(rule.given, len(rule.signed_by) + len(endorsements[rule.name]))
            for rule in self.quorum.rules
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
            ("An author's commits need approval from someone else. ", self._get_rules_for(author))
            for author in self.authors
        ]
        for prefix, rules in checks:
            if not (result := check_quorum_feasibility(_without(rules, absent))):
                return replace(result, message=prefix + result.message)
        if self.with_reviewers(self.everyone - absent).lacks_second_person:
            message = (
                "An author is unknown, so two people must review this change, but only one is "
                "eligible. Matching the author to an account also resolves this."
            )
            return QuorumFeasibility(possible=False, message=message)
        return QuorumFeasibility(possible=True)

    def _covers(self, rule: str, author: int) -> bool:
        return rule not in self.scopes or author in self.scopes[rule]

    def _get_rules_for(self, author: int) -> Rules:
        """Return the rules as they must be met for this author's work."""
        rules = []
        for rule in self.rules:
            people = rule.eligible
            if rule.name in self.understaffed.get(author, ()):
                people |= self.substitutes
            if self._covers(rule.name, author):
                people -= self.authors[author]
            rules.append(replace(rule, eligible=people))
        return rules

    def _get_members_of_other_rules(self, author: int) -> set[int]:
        rules = [rule for rule in self.rules if not self._covers(rule.name, author)]
        return {person for rule in rules for person in rule.eligible}

    def _find_understaffed_rules(self, author: int, substitutes: frozenset[int]) -> frozenset[str]:
        """Return those of the author's own rules that the other members cannot meet."""
        group = self.authors[author]
        own = {
            row.name
            for row in self.rules
            if self._covers(row.name, author) and row.eligible & group
        }
        # Someone whose delegate the author is does not count as another member.
        partners = {other for pk in group for other in get_delegation_partners(pk, self.rules)}
        rules, names = _without(self._get_rules_for(author), partners), set[str]()
        while short := own.intersection(check_quorum_feasibility(rules).rules) - names:
            names |= short
            rules = [
                replace(rule, eligible=rule.eligible | (substitutes - group))
                if rule.name in short
                else rule
                for rule in rules
            ]
        return frozenset(names)

    def _solve(self, rules: Rules) -> Quorum[int]:
        """Among equally good assignments, prefer one that counts no author for their own work."""
        best = solve_quorum(rules, self.reviewers)
        if not self.scopes and not self.substitutes:
            return best
        return best if len(best.assignment) > len(self._impartial.assignment) else self._impartial

    @cached_property
    def _impartial(self) -> Quorum[int]:
        rules = []
        for rule in self._approval_rules:
            groups = [group for pk, group in self.authors.items() if self._covers(rule.name, pk)]
            rules.append(replace(rule, eligible=rule.eligible.difference(*groups)))
        return solve_quorum(rules, self.reviewers)

    def _assign_extra(self, people: frozenset[int]) -> dict[str, frozenset[int]]:
        """Show each additional person with one rule, preferably one that needs a substitute."""
        assigned = {}
        for rule in sorted(self.rules, key=lambda rule: not self.accepts_substitutes(rule)):
            assigned[rule.name] = people & self.get_candidates(rule)
            people -= assigned[rule.name]
        return assigned

    @cached_property
    def _approval_rules(self) -> Rules:
        return _without(self.rules, self.endorsers)

    @cached_property
    def _authors_in_own_rules(self) -> list[int]:
        """The authors who could approve for a rule that covers their work, or whose delegate could."""
        return [
            author
            for author, group in self.authors.items()
            if any(
                self._covers(rule.name, author) and rule.eligible & group
                for rule in self._approval_rules
            )
        ]

    @property
    def _reviewing_authors(self) -> list[int]:
        """The authors who have approved, or must. Leaving out any other changes nothing."""
        approvers = self.reviewers - self.endorsers
        return [
            author
            for author in self._authors_in_own_rules
            if self.authors[author] & approvers or author in self.understaffed
        ]

    @property
    def _needs_extra_person(self) -> bool:
        """Whether an unknown author asks for more people than the rules do."""
        return self.needs_two_people and sum(rule.required for rule in self.rules) == 1

    @property
    def _two_people(self) -> Rules:
        return [replace(rule, required=2, eligible=self.everyone) for rule in self.rules[:1]]


def _without(rules: Rules, people: AbstractSet[int]) -> Rules:
    return [replace(rule, eligible=rule.eligible - people) for rule in rules]


def _find_connected_members(rules: Rules, people: frozenset[int]) -> frozenset[int]:
    """Return those who share a rule with these people, directly or through others."""
    for _ in rules:
        people = people.union(*(rule.eligible for rule in rules if rule.eligible & people))
    return people
