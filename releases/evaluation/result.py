"""The result of one evaluation."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, Self

from releases.approvals.duties.involvement import ChangeInvolvement
from releases.approvals.eligibility import EligibleApprovers
from releases.approvals.statement import describe_statement_changes
from releases.blockers.start_check import DeploymentStartCheck
from releases.context.change import ChangeContext
from releases.context.dry_run import DryRunResult
from releases.models import Approval, GateResult
from releases.policy.document import Policy
from releases.policy.quorum import Quorum
from releases.policy.review import ReviewProgress
from releases.reasons import Blocker, Reason
from releases.reasons.findings import RiskFinding
from releases.reasons.reason import list_findings
from releases.rules.approvals.counting import ApprovalCount
from releases.rules.approvals.explanations import find_ineligible_users, find_missing_approvals
from releases.rules.approvals.requirement import ApprovalRequirement
from releases.rules.approvals.risk_acceptance import (
    UnacceptedRisks,
    add_reviewers,
    explain_unaccepted_risks,
    find_unaccepted_risks,
)
from releases.rules.gates.gate_finding import GateFinding, build_gate_results
from releases.rules.gates.stage import GateCheck
from releases.rules.notices import find_notices

MAX_EVALUATION_INTERVAL = timedelta(minutes=5)
"""An open request is evaluated at least this often, even if nothing marks it for evaluation."""


@dataclass(frozen=True)
class ChangeRequestEvaluation:
    """What each stage of ``evaluate`` found."""

    context: ChangeContext
    gate_check: GateCheck
    requirement: ApprovalRequirement
    document: Mapping[str, Any]
    """The approval statement."""
    digest: str
    count: ApprovalCount
    unaccepted: UnacceptedRisks
    blockers: tuple[Reason, ...]
    start: DeploymentStartCheck

    @property
    def at(self) -> datetime:
        return self.context.at

    @property
    def gates(self) -> tuple[GateFinding, ...]:
        return self.gate_check.findings

    @property
    def policy(self) -> Policy | None:
        return self.requirement.policy

    @property
    def involvement(self) -> ChangeInvolvement:
        return self.requirement.involvement

    @property
    def approvers(self) -> EligibleApprovers | None:
        return self.count.approvers

    @property
    def review(self) -> ReviewProgress:
        return self.count.review

    @property
    def approvals(self) -> Sequence[Approval]:
        return self.count.valid

    @property
    def invalid_approvals(self) -> list[Approval]:
        """The approvals that no longer count, and have not been invalidated yet."""
        return [row for row in self.context.decisions if row not in self.approvals]

    @property
    def invalidation_cause(self) -> str:
        """What has changed since the approvals were last counted."""
        before = self.context.change_request.statement
        changes = []
        if before is not None and before.digest != self.digest:
            changes = describe_statement_changes(before.document, self.document)
        return ", ".join(changes) or "the approver's eligibility or the approval's validity"

    @property
    def blocking(self) -> list[str]:
        """The released text of each blocker."""
        return [reason.text for reason in self.blockers]

    @property
    def is_pending(self) -> bool:
        """Whether metrics, code reviews or the target's dry run must arrive before the request moves on."""
        dry_run = self.context.target.dry_run
        codes = [reason.code for reason in self.blockers]
        awaits_dry_run = (
            dry_run is not None and dry_run.result == DryRunResult.WAITING and not codes
        )
        awaits_target = codes in ([Blocker.TARGET_UNAVAILABLE], [Blocker.PENDING_ADDITIONS])
        return awaits_dry_run or awaits_target or any(gate.is_pending for gate in self.gates)

    @property
    def quorum(self) -> Quorum[int]:
        """The progress of the approval rules."""
        return self.review.quorum if self.policy else Quorum(met=False, rules=(), assignment={})

    @property
    def is_approved(self) -> bool:
        """Whether nothing blocks the request, every rule is met and every serious risk is accepted."""
        return not self.blockers and self.quorum.met and not self.unaccepted.risks

    @property
    def findings(self) -> list[RiskFinding]:
        """The findings of the serious risks that the change introduces."""
        return list_findings(self.requirement.risks.introduced)

    @property
    def next_check_at(self) -> datetime:
        """When the result may change with time alone."""
        ends = [row.expires_at for row in self.gates if row.expires_at and row.expires_at > self.at]
        if self.policy and (hours := self.policy.approval_ttl_hours):
            ends += [row.given_at + timedelta(hours=hours) for row in self.approvals]
        return min(
            filter(None, [self.at + MAX_EVALUATION_INTERVAL, self.start.next_check_at, *ends])
        )

    def with_approval(self, approval: Approval) -> Self:
        """Return a copy with an eligible user's new or extended approval or endorsement."""
        review = self.review.with_reviewers({approval.person_id})
        valid = tuple(dict.fromkeys([*self.approvals, approval]))
        count = self.count._replace(valid=valid, review=review)
        unaccepted = find_unaccepted_risks(self.context, self.requirement.risks, count)
        return replace(self, count=count, unaccepted=unaccepted)

    def get_needed_approvers(self) -> list[int]:
        """Return the IDs of the users to ask for an approval or a confirmation."""
        if self.blockers:
            return []
        return sorted(self.review.get_needed_people() | self.unaccepted.needed_people)

    def get_reasons(self) -> list[Reason]:
        """Return all reasons but the risks, which need more facts."""
        approvers = self.approvers
        return [
            *self.blockers,
            *(find_missing_approvals(approvers, self.review) if approvers else ()),
            *explain_unaccepted_risks(self.unaccepted, self.count),
            *self.requirement.reasons,
            *(
                find_ineligible_users(approvers, self.review, self.unaccepted.needed_people)
                if approvers
                else ()
            ),
            *self.start.waits,
            *find_notices(self.context, self.policy, self.count),
        ]

    def find_risks(self) -> list[Reason]:
        """Return the risks, worst first."""
        return add_reviewers(self.context, self.requirement.risks.all, self.count)

    @cached_property
    def gate_results(self) -> list[GateResult]:
        return build_gate_results(self.context, self.gates)
