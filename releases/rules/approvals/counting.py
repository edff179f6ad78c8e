"""Find the approvals and confirmations of a change request that still count."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import NamedTuple

from releases.approvals.duties.involvement import ChangeInvolvement
from releases.approvals.eligibility import EligibleApprovers, find_approvers
from releases.context.change import ChangeContext
from releases.models import Approval, ApprovalDecision
from releases.policy.document import Policy
from releases.policy.review import ReviewProgress
from releases.rules.approvals.requirement import ApprovalRequirement
from releases.rules.approvals.rule_scopes import find_rule_scopes
from releases.rules.gates.stage import GateCheck


class ApprovalCount(NamedTuple):
    """Who may approve, and who has."""

    approvers: EligibleApprovers | None
    review: ReviewProgress
    valid: Sequence[Approval]
    """The approvals and confirmations of this exact statement by users who are still eligible."""
    contributors: Mapping[int, bool]
    """The involved accounts, without their delegates → whether they may approve under cross review."""
    former_approvers: frozenset[int] = frozenset()
    """The users whose approval stays valid, but who could not give it now, because of a delegation."""


def count_approvals(
    context: ChangeContext, gates: GateCheck, requirement: ApprovalRequirement, digest: str
) -> ApprovalCount:
    """The authors of a rollback's content may approve it, unless something is held against it."""
    people, policy = context.people, requirement.policy
    is_plain_rollback = context.restored and not (
        requirement.objections or context.restored_unapproved
    )
    excluded = people.rollback_involvement if is_plain_rollback else requirement.involvement
    excluded = _keep_endorsing_trainers(context, excluded, digest)
    contributors = {
        pk: pk in excluded.cross_reviewers
        for pk in (*excluded.direct, *(() if is_plain_rollback else people.authors.known))
    }
    if policy is None or context.policy is None:
        return ApprovalCount(None, ReviewProgress(), (), contributors)
    current = _get_current_decisions(context.decisions, digest, policy, context.at)
    rules = policy.approvals or context.policy.approvals  # they may still reject an exempt change
    members = people.get_members(rules)
    approvers = find_approvers(members, rules, excluded, current, context.at)
    scopes = find_rule_scopes(context, gates, requirement, approvers)
    review = approvers.start_review(
        policy,
        scopes,
        needs_two_people=gates.needs_two_people,
        has_author_gaps=gates.needs_two_people and bool(people.author_gaps),
    )
    valid = [
        row
        for row in current
        if row.person_id in review.everyone
        and (row.person_id in review.endorsers) == (row.decision == ApprovalDecision.ENDORSED)
    ]
    review = review.with_reviewers({row.person_id for row in valid})
    today = find_approvers(members, rules, excluded, (), context.at) if valid else approvers
    approvers, today = approvers.with_substitutes(review), today.with_substitutes(review)
    former = frozenset(pk for pk in review.reviewers if _has_lost_eligibility(pk, approvers, today))
    return ApprovalCount(approvers, review, tuple(valid), contributors, former)


def _keep_endorsing_trainers(
    context: ChangeContext, involvement: ChangeInvolvement, digest: str
) -> ChangeInvolvement:
    """Up to version 0.6.0, a trainer could only endorse. Such an endorsement stays valid."""
    endorsers = {
        row.person_id
        for row in context.decisions
        if row.decision == ApprovalDecision.ENDORSED and vars(row)["statement_digest"] == digest
    }
    trainers = endorsers.intersection(context.people.authors.other_roles) if endorsers else ()
    return replace(involvement, cross_reviewers=involvement.cross_reviewers.difference(trainers))


def _has_lost_eligibility(person: int, then: EligibleApprovers, now: EligibleApprovers) -> bool:
    if person not in now.people or not any(person in holders for holders in now.holders.values()):
        return True
    if person in now.excluded and person not in then.excluded:
        return True
    return any(person in group - then.authors[author] for author, group in now.authors.items())


def _get_current_decisions(
    approvals: Sequence[Approval], digest: str, policy: Policy, at: datetime
) -> list[Approval]:
    """Return the decisions on this statement that are unexpired and re-authenticated as required.

    A process of an earlier release may have stored an approval without checking re-authentication.
    """
    requirement = policy.reauthentication
    oldest = at - timedelta(hours=policy.approval_ttl_hours) if policy.approval_ttl_hours else None
    return [
        approval
        for approval in approvals
        if vars(approval)["statement_digest"] == digest
        and (oldest is None or approval.given_at > oldest)
        and (requirement is None or requirement.accepts(approval.reauthentication))
    ]
