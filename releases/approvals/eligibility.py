"""Who may approve a change request, and for which rule.

``releases.approvals.duties.involvement`` decides who is excluded. A delegate approves with the
delegated role and in the place of the absent person where a rule names them or their team.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import combinations

from django.utils import timezone

from catalog.access.delegations import Delegations, load_delegations
from catalog.models import (
    Environment,
)
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.approvals.members import (
    AbsenceSpan,
    Approver,
    EnvironmentMembers,
    RoleGrant,
    load_members,
)
from releases.models import Approval
from releases.policy.document import ApprovalRule, Policy
from releases.policy.quorum import QuorumRule
from releases.policy.review import ReviewProgress


@dataclass(frozen=True)
class EligibleApprovers:
    """The users who count for each approval rule.

    Attributes:
        people: by ID, every user who may approve in the environment.
        holders: rule name → IDs of the users who match the rule.
        excluded: user ID → why the user may not approve this change.
        roles: user ID → the user's roles in the environment.
        away: user ID → current and future absences.
        count_once: pairs of users who act for the same person.
        endorsers: the excluded users who are involved themselves, and not only as delegates.
        authors: under cross review, each author who could approve → they and their delegates.
        contributions: user ID → how the user is involved, even if they may approve.
    """

    people: Mapping[int, Approver]
    holders: Mapping[str, frozenset[int]]
    excluded: Mapping[int, str]
    roles: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    away: Mapping[int, Sequence[AbsenceSpan]] = field(default_factory=dict)
    count_once: frozenset[tuple[int, int]] = frozenset()
    endorsers: frozenset[int] = frozenset()
    authors: Mapping[int, frozenset[int]] = field(default_factory=dict)
    contributions: Mapping[int, str] = field(default_factory=dict)

    def eligible(self, rule: str) -> frozenset[int]:
        """Return the users who may approve for the rule."""
        return frozenset(self.holders[rule] - self.excluded.keys())

    def get_names(self, ids: Iterable[int]) -> dict[int, str]:
        """Return the users' names, in alphabetical order."""
        names = sorted((self.people[pk].display_name, pk) for pk in ids)
        return {pk: name for name, pk in names}

    def away_until(self, person: int, at: datetime) -> datetime | None:
        """Return the end of the user's absence at that time, or None."""
        spans = self.away.get(person, ())
        return next((ends for starts, ends in spans if starts <= at < ends), None)

    def quorum_rules(self, rules: Sequence[ApprovalRule]) -> list[QuorumRule[int]]:
        """Return the rules with their eligible users, as input for the quorum solver."""
        return [
            QuorumRule(
                rule.name, rule.required, self.eligible(rule.name), self.count_once, rule.title
            )
            for rule in rules
        ]

    def start_review(
        self,
        policy: Policy,
        scopes: Mapping[str, frozenset[int]],
        *,
        needs_two_people: bool,
        has_author_gaps: bool = False,
    ) -> ReviewProgress:
        """Return the progress of a change before its first approval or endorsement.

        Args:
            has_author_gaps: whether a second person is needed for a cause that must never block.
        """
        accepts_endorsements = policy.accepts_endorsements or needs_two_people
        endorsers = self.endorsers if accepts_endorsements else frozenset()
        rules = [
            replace(rule, eligible=rule.eligible | (endorsers & self.holders[rule.name]))
            for rule in self.quorum_rules(policy.approvals)
        ]
        review = ReviewProgress(rules, endorsers, self.authors, needs_two_people, scopes=scopes)
        # Conditions can leave a single approver, who cannot be two people.
        if policy.cross_review or has_author_gaps or all(rule.reason for rule in policy.approvals):
            barred = self.excluded.keys() - endorsers
            review = review.with_substitutes(frozenset(self.people.keys() - barred))
        everyone = review.everyone
        authors = {author: group for author, group in self.authors.items() if group & everyone}
        return replace(review, endorsers=endorsers & everyone, authors=authors)

    def with_substitutes(self, review: ReviewProgress) -> EligibleApprovers:
        """Return a copy in which the substitutes match the rules that need one."""
        names = {rule.name for rule in review.rules if review.accepts_substitutes(rule)}
        holders = {name: self.holders[name] | review.substitutes for name in names}
        return replace(self, holders={**self.holders, **holders})


def find_approvers(
    members: EnvironmentMembers,
    rules: Sequence[ApprovalRule],
    involvement: ChangeInvolvement,
    approvals: Sequence[Approval],
    at: datetime,
) -> EligibleApprovers:
    """Return who may approve the change now.

    Args:
        approvals: the current approvals. For their people the delegations at the time
            of their approval apply, so an approval outlasts the absence it was given in.
    """
    times = dict.fromkeys([*members.permitted, *involvement.direct], at)
    times |= {approval.person_id: approval.given_at for approval in approvals}
    roles, represents = _apply_delegations(members, involvement.delegations, times)
    people = members.permitted | _find_former_delegates(approvals, represents)
    own_times = {person: times[person] for person in people}
    exclusions = involvement.without_cross_reviewers()
    return EligibleApprovers(
        people=people,
        holders={
            rule.name: _find_matching_users(rule, people, roles, members.teams, represents)
            for rule in rules
        },
        excluded=_explain_involvement(exclusions, times),
        endorsers=frozenset(exclusions.direct),
        authors=_find_author_groups(involvement, own_times),
        contributions=_explain_involvement(involvement, own_times),
        roles={person: tuple(sorted(slugs)) for person, slugs in roles.items()},
        away={person: spans for person, spans in members.away.items() if person in people},
        count_once=_find_delegation_pairs(own_times, involvement.delegations),
    )


def find_rule_members(environment: Environment, rules: Sequence[ApprovalRule]) -> EligibleApprovers:
    """Return the users who match the rules in the environment, independently of any change."""
    no_involvement = ChangeInvolvement(delegations=load_delegations(environment.project_id))
    members = load_members(environment, rules, no_involvement.delegations)
    return find_approvers(members, rules, no_involvement, (), timezone.now())


def _apply_delegations(
    members: EnvironmentMembers, delegations: Delegations, times: Mapping[int, datetime]
) -> tuple[dict[int, set[str]], dict[int, set[int]]]:
    """Return each user's roles with the delegated ones, and whom each delegate may approve for."""
    roles = _get_roles_by_user(members.memberships.values())
    represents: dict[int, set[int]] = defaultdict(set)
    for person, time in times.items():
        for origin in delegations.find_origins(person, time):
            membership = members.memberships.get(origin.source_membership)
            if membership is None or origin.principal not in membership.holders:
                continue
            if origin.principal not in members.permitted:
                continue
            roles[person].add(membership.role)
            if membership.may_approve:
                represents[person].add(origin.principal)
    return roles, represents


def _find_former_delegates(
    approvals: Sequence[Approval], represents: Mapping[int, set[int]]
) -> dict[int, Approver]:
    """Return those who approved as delegates. They count after the absence, too."""
    return {
        approval.person_id: Approver(approval.person.username, approval.person.display_name)
        for approval in approvals
        if approval.person_id in represents and approval.person.is_active
    }


def _explain_involvement(
    involvement: ChangeInvolvement, times: Mapping[int, datetime]
) -> dict[int, str]:
    reasons = {person: involvement.reason(person, time) for person, time in times.items()}
    return {person: reason for person, reason in reasons.items() if reason}


def _find_author_groups(
    involvement: ChangeInvolvement, times: Mapping[int, datetime]
) -> dict[int, frozenset[int]]:
    """Return each author under cross review → they and their delegates."""
    groups = {}
    for author in sorted(involvement.cross_reviewers):
        groups[author] = frozenset(
            person
            for person, time in times.items()
            if author == person or author in involvement.delegations.principals_of(person, time)
        )
    return groups


def _get_roles_by_user(memberships: Iterable[RoleGrant]) -> dict[int, set[str]]:
    """Return user ID → roles, granted directly or through a team."""
    roles: dict[int, set[str]] = defaultdict(set)
    for membership in memberships:
        for user_id in membership.holders:
            roles[user_id].add(membership.role)
    return roles


def _find_delegation_pairs(
    times: Mapping[int, datetime], delegations: Delegations
) -> frozenset[tuple[int, int]]:
    """Return the pairs of a person and their delegate, and of two delegates of one person."""
    if not delegations.rows:
        return frozenset()
    acting_for: dict[int, set[int]] = defaultdict(set)
    for person, time in times.items():
        for principal in {person, *delegations.principals_of(person, time)}:
            acting_for[principal].add(person)
    return frozenset(
        pair for group in acting_for.values() for pair in combinations(sorted(group), 2)
    )


def _find_matching_users(
    rule: ApprovalRule,
    people: Mapping[int, Approver],
    roles: Mapping[int, set[str]],
    teams: Mapping[str, set[int]],
    represents: Mapping[int, set[int]],
) -> frozenset[int]:
    named_ids = {person for person, user in people.items() if user.username in rule.users}
    named_ids.update(*(teams.get(slug, ()) for slug in rule.teams))
    return frozenset(
        person
        for person in people
        if rule.matches_anyone
        or roles.get(person, set()).intersection(rule.roles)
        or named_ids & {person, *represents.get(person, ())}
    )
