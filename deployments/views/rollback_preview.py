"""What the open rollback dialog adds: the evaluation of its plan, here and in other environments."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from django.utils.text import Truncator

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
from releases.models import ChangeRequest
from releases.reasons import ApprovalNeed, Reason
from releases.reasons.reason import list_finding_ids
from releases.simulation.dry_run import simulate_rollback


@dataclass(frozen=True)
class PlanPreview:
    """What a request for one plan would meet.

    Attributes:
        stops: its blockers, and the freezes and locks that it would wait for.
        approvers: a sentence about who must approve, and why.
        requested: an open rollback to the same state.
    """

    risks: list[Reason]
    finding_ids: list[str]
    stops: list[Reason]
    warnings: list[str]
    needs_approver: bool
    approvers: str
    requested: ChangeRequest | None

    def without(self, shown: PlanPreview) -> PlanPreview:
        """Leave out what the dialog already says about its own environment."""
        messages = {risk.message for risk in shown.risks}
        return replace(
            self,
            risks=[risk for risk in self.risks if risk.message not in messages],
            warnings=[text for text in self.warnings if text not in shown.warnings],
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
    own = preview_plan(plan, environment, user)
    others: list[tuple[OtherRollback, PlanPreview | None]] = []
    for other in plan_other_rollbacks(environment, plan):
        if other.plan and permissions.has(Permission.SUBMIT_CHANGE, other.environment.pk):
            others.append((other, preview_plan(other.plan, other.environment, user).without(own)))
        else:
            others.append((other, None))
    return RollbackPreview(own, others)


def preview_plan(plan: RollbackPlan, environment: Environment, user: User) -> PlanPreview:
    evaluation = simulate_rollback(plan, environment, by=user)
    risks = [row for row in evaluation.find_risks() if row.findings]
    is_enforced = not environment.report_only
    can_proceed = is_enforced and evaluation.policy and not evaluation.blockers
    approvers = _describe_approvers(evaluation) if can_proceed else ""
    requested = (
        environment.change_requests.open().filter(restores=plan.state.after.state_id).first()
    )
    if requested:
        approvers = _describe_open_request(requested, user)
    return PlanPreview(
        risks=[risk for risk in risks if risk.code not in SHOWN_WITH_PLAN],
        finding_ids=list_finding_ids(risks),
        stops=[*evaluation.blockers, *evaluation.start.waits] if is_enforced else [],
        warnings=[*find_crossed_migrations(plan), *_find_manual_fixes(plan, environment)],
        needs_approver=is_enforced and bool(evaluation.review.rules),
        approvers=approvers,
        requested=requested,
    )


def _find_manual_fixes(plan: RollbackPlan, environment: Environment) -> Iterator[str]:
    """A recorded fix changes no stored state, so the state that needed it still counts as good."""
    numbers = [plan.state.sources[pk].number for pk in plan.artifact_ids]
    fixes = environment.manual_fixes.filter(
        deployment__change_request__in=numbers, artifact__in=plan.artifact_ids
    )
    for reason in dict.fromkeys(fixes.values_list("reason", flat=True)):
        yield (
            "This state needed a manual fix, which the rollback does not include: "
            f"“{Truncator(reason).chars(200)}”"
        )


def _describe_open_request(request: ChangeRequest, user: User) -> str:
    state = (
        "waits for your approval"
        if user.pk in request.waiting_for
        else f"is {request.get_state_display().lower()}"
    )
    return f"{request.label} already requests this state, and {state}."


def _describe_approvers(evaluation: ChangeRequestEvaluation) -> str:
    requirement = evaluation.requirement
    if not evaluation.review.rules:
        if requirement.is_immediate:
            return "No approval needed. Your team is notified, and another person reviews it afterward."
        return "No approval needed."
    missing = [
        row for row in evaluation.get_reasons() if row.code == ApprovalNeed.MISSING_APPROVALS
    ]
    rules = join_with_and([_describe_rule(row) for row in missing])
    causes = [row.message for row in requirement.reasons if row.code in set(ApprovalNeed)]
    return " ".join([f"Needs approval from {rules}.", *causes])


def _describe_rule(missing: Reason) -> str:
    count = missing.params["required"]
    people = missing.who if missing.user_ids else "no eligible approver"
    return f"{missing.params['title']} ({f'{count} of ' if count > 1 else ''}{people})"
