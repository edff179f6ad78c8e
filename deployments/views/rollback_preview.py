"""What the open rollback dialog adds: the evaluation of its plan, here and in other environments."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from catalog.access.project_permissions import ProjectPermissions
from catalog.models import Environment, User
from catalog.permissions import Permission
from common.text_lists import join_with_and
from deployments.live_state.crossed_migrations import find_crossed_migrations
from deployments.live_state.rollback import SHOWN_WITH_PLAN
from deployments.live_state.rollback_everywhere import OtherRollback, plan_other_rollbacks
from releases.evaluation.result import ChangeRequestEvaluation
from releases.forms.shown_risks import format_shown_findings
from releases.history.rollback_plans import RollbackPlan
from releases.reasons import ApprovalNeed, Reason
from releases.reasons.reason import list_finding_ids
from releases.simulation.dry_run import simulate_rollback


@dataclass(frozen=True)
class PlanPreview:
    """What a request for one plan would meet.

    Attributes:
        stops: its blockers, and the freezes and locks that it would wait for.
        approvers: a sentence about who must approve, and why.
    """

    risks: list[Reason]
    finding_ids: list[str]
    stops: list[Reason]
    migrations: list[str]
    needs_approver: bool
    approvers: str

    def without(self, shown: "PlanPreview") -> "PlanPreview":
        """Leave out what the dialog already says about its own environment."""
        messages = {risk.message for risk in shown.risks}
        return replace(
            self,
            risks=[risk for risk in self.risks if risk.message not in messages],
            migrations=[text for text in self.migrations if text not in shown.migrations],
            approvers="" if self.approvers == shown.approvers else self.approvers,
        )


class RollbackPreview(NamedTuple):
    own: PlanPreview
    others: list[tuple[OtherRollback, PlanPreview | None]]
    """Without a preview, the user cannot roll back there."""

    @property
    def shown_findings(self) -> str:
        previews = [self.own, *(preview for _, preview in self.others if preview)]
        return format_shown_findings(sorted({pk for row in previews for pk in row.finding_ids}))


def build_rollback_preview(
    plan: RollbackPlan, environment: Environment, user: User, permissions: ProjectPermissions
) -> RollbackPreview:
    own = _preview(plan, environment, user)
    others: list[tuple[OtherRollback, PlanPreview | None]] = []
    for other in plan_other_rollbacks(environment, plan):
        if other.plan and permissions.has(Permission.SUBMIT_CHANGE, other.environment.pk):
            others.append((other, _preview(other.plan, other.environment, user).without(own)))
        else:
            others.append((other, None))
    return RollbackPreview(own, others)


def _preview(plan: RollbackPlan, environment: Environment, user: User) -> PlanPreview:
    evaluation = simulate_rollback(plan, environment, by=user)
    risks = [row for row in evaluation.find_risks() if row.findings]
    is_enforced = not environment.report_only
    return PlanPreview(
        risks=[risk for risk in risks if risk.code not in SHOWN_WITH_PLAN],
        finding_ids=list_finding_ids(risks),
        stops=[*evaluation.blockers, *evaluation.start.waits] if is_enforced else [],
        migrations=list(find_crossed_migrations(plan)),
        needs_approver=is_enforced and bool(evaluation.review.rules),
        approvers=_describe_approvers(evaluation) if is_enforced and evaluation.policy else "",
    )


def _describe_approvers(evaluation: ChangeRequestEvaluation) -> str:
    requirement = evaluation.requirement
    if not evaluation.review.rules:
        if requirement.is_immediate:
            return "No approval needed. Your team is told, and another person reviews it afterward."
        return "No approval needed."
    missing = [
        row for row in evaluation.get_reasons() if row.code == ApprovalNeed.MISSING_APPROVALS
    ]
    rules = join_with_and([_describe_rule(row) for row in missing])
    causes = [row.message for row in requirement.reasons if row.code in set(ApprovalNeed)]
    return " ".join([f"Needs approval from {rules}.", *causes])


def _describe_rule(missing: Reason) -> str:
    count = missing.params["required"]
    people = missing.who if missing.user_ids else "nobody is eligible"
    return f"{missing.params['title']} ({f'{count} of ' if count > 1 else ''}{people})"
