"""Find the approvals and confirmations of a change request that still count."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from django.db.models import F, QuerySet

from catalog.models import Environment
from common.db.compiled_query import compiled_query
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.approvals.eligibility import EligibleApprovers, find_approvers
from releases.models import Approval, ApprovalDecision
from releases.policy.document import ApprovalRule, Policy
from releases.policy.review import ReviewProgress


@compiled_query()
def load_decisions(number: int) -> QuerySet[Approval]:
    """Load the approvals and confirmations that have not been invalidated."""
    decisions = Approval.objects.filter(change_request=number, voided_at=None)
    return decisions.exclude(decision=ApprovalDecision.REJECTED).annotate(
        statement_digest=F("statement__digest")
    )


def get_current_decisions(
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


def count_decisions(
    environment: Environment,
    policy: Policy | None,
    exempted_rules: Sequence[ApprovalRule],
    involvement: ChangeInvolvement,
    current: Sequence[Approval],
    at: datetime,
    *,
    needs_two_people: bool,
) -> tuple[EligibleApprovers | None, ReviewProgress, list[Approval]]:
    """Return who may approve, the progress, and the decisions of those who may still make them."""
    if policy is None:
        return None, ReviewProgress(), []
    approvers = find_approvers(
        environment, policy.approvals or exempted_rules, involvement, current, at
    )
    review = approvers.start_review(policy, needs_two_people=needs_two_people)
    valid = [
        row
        for row in current
        if any(row.person_id in rule.eligible for rule in review.rules)
        and (row.person_id in review.confirmers) == (row.decision == ApprovalDecision.CONFIRMED)
    ]
    return approvers, review.with_reviewers({row.person_id for row in valid}), valid
