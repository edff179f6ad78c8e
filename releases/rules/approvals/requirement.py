"""The second stage of an evaluation: which approval rules apply, and whom they exclude."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from catalog.access.involvement import InvolvementDetail
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.context.change import ChangeContext
from releases.models import ChangeKind, ChangeRequest
from releases.policy.document import ApprovalRule, Policy
from releases.policy.standard_change_result import StandardChangeResult
from releases.reasons import ApprovalNeed, Effect, Ineligibility, Reason, Risk
from releases.rules.approvals.approval_free import (
    explain_never_approved,
    find_content_reasons,
    has_approval_free_path,
)
from releases.rules.approvals.immediate_rollback import check_immediate_rollback
from releases.rules.approvals.selection import select_approval_rules
from releases.rules.approvals.self_service import find_self_service
from releases.rules.gates.stage import GateCheck
from releases.rules.returning_content import find_location_problems
from releases.rules.risks.classification import needs_approver
from releases.rules.risks.stage import ChangeRisks
from releases.rules.rollback_effects import find_rolled_back_state
from releases.states import APPROVED_STATES, OPEN_STATES

_INDEPENDENT_REVIEW: Final = ApprovalRule(
    "independent-review", 1, title="Independent review", matches_anyone=True
)
_LIFTED_BLOCK: Final = InvolvementDetail(
    "lifted a block on content that you worked on", Ineligibility.BLOCK_LIFTER
)


class ApprovalRequirement(NamedTuple):
    """What a change needs from approvers."""

    policy: Policy | None
    """With the approval rules that apply."""
    involvement: ChangeInvolvement
    risks: ChangeRisks
    standard: StandardChangeResult | None = None
    """Whether this is a standard change; None if the policy defines none."""
    objections: Sequence[Reason] = ()
    """Why the change has no approval-free path, whatever the policy allows."""
    is_immediate: bool = False
    """Whether it is a rollback that skips approval rules, and is reviewed afterward."""
    why_not_immediate: Sequence[Reason] = ()
    """Unlike ``objections``, these do not keep the authors of the restored content from approving."""

    @property
    def reasons(self) -> list[Reason]:
        """Why the conditional rules apply, and why the change is not exempt from the others."""
        if not self.policy or not self.policy.approvals:
            return []
        reasons = list(dict.fromkeys(rule.reason for rule in self.policy.approvals if rule.reason))
        standard = self.standard.reasons if self.standard else ()
        reasons += [reason for reason in standard if reason.code != ApprovalNeed.RULE_CONDITION]
        codes = {reason.code for reason in reasons}
        others = dict.fromkeys([*self.objections, *self.why_not_immediate])
        return [*reasons, *(reason for reason in others if reason.code not in codes)]


def determine_requirement(context: ChangeContext, gates: GateCheck) -> ApprovalRequirement:
    if context.policy is None:
        return ApprovalRequirement(None, gates.involvement, ChangeRisks(context, (), ()))
    self_service = find_self_service(context, gates)
    lifters = [pk for act in self_service if act.is_serious for pk in act.user_ids]
    risks = ChangeRisks(context, gates.findings, self_service)
    objections = list(_find_objections(context, gates, lifters))
    immediate = check_immediate_rollback(context, gates, risks, objections)
    policy, standard, objections = _select_rules(context, context.policy, gates, risks, objections)
    usual_count = _count_required(policy)
    if immediate.layers:
        policy, _ = select_approval_rules(
            context, context.policy, gates.findings, (), immediate.layers
        )
    is_lifted_alone = lifters and context.environment.protected
    needs_anyone = gates.needs_two_people or context.restored_unapproved or is_lifted_alone
    has_unmet_gate = gates.unmet and not immediate.layers
    if (
        needs_anyone or has_unmet_gate or _needs_approver_to_return(context)
    ) and not policy.approvals:
        policy = replace(policy, approvals=(_INDEPENDENT_REVIEW,))
    involvement = gates.involvement.including(lifters, _LIFTED_BLOCK)
    skips_rules = _count_required(policy) < usual_count or not policy.approvals
    is_immediate = bool(immediate.layers) and skips_rules
    return ApprovalRequirement(
        policy, involvement, risks, standard, objections, is_immediate, immediate.objections
    )


def _count_required(policy: Policy) -> int:
    return sum(rule.required for rule in policy.approvals)


def _select_rules(
    context: ChangeContext,
    policy: Policy,
    gates: GateCheck,
    risks: ChangeRisks,
    objections: Sequence[Reason],
) -> tuple[Policy, StandardChangeResult | None, list[Reason]]:
    """Return the rules that apply, the classification, and why the change has no approval-free path."""

    def select(*reasons: Reason) -> tuple[Policy, StandardChangeResult | None, list[Reason]]:
        objections = list(dict.fromkeys(row.with_effect(Effect.APPROVAL) for row in reasons))
        return *select_approval_rules(context, policy, gates.findings, objections), objections

    request = context.change_request
    if not has_approval_free_path(context.effective, request.kind):
        return select(*objections)
    if not request.is_before_deployment and _has_stored_rules(request, select(*objections)[0]):
        return select(*objections)
    serious = [risk for risk in risks.introduced if needs_approver(risk, context.kind)]
    objections = [
        *find_content_reasons(context, gates.findings),
        *filter(_restores_all_rules, serious),
        *objections,
    ]
    selection = select(*objections)
    if selection[0].approvals or not serious or _is_cleared_without_approval(request):
        return selection
    return select(*objections, ApprovalNeed.SERIOUS_RISK())


def _restores_all_rules(risk: Reason) -> bool:
    """For the other risks, the approver of a conditional rule or a baseline is enough.

    A self-service risk names a person, so the statement has ``LIFTED_BLOCK`` instead.
    """
    return needs_approver(risk, ChangeKind.ROLLBACK) and risk.code != Risk.SELF_SERVICE


def _has_stored_rules(request: ChangeRequest, policy: Policy) -> bool:
    return {rule["name"] for rule in request.rules} == {rule.name for rule in policy.approvals}


def _is_cleared_without_approval(request: ChangeRequest) -> bool:
    """Later risks stop neither a running deployment nor approved recovery."""
    if request.rules or request.report_only:
        return False
    if request.kind == ChangeKind.PROMOTION:
        return not request.is_before_deployment
    return request.state in APPROVED_STATES or request.state not in OPEN_STATES


def _needs_approver_to_return(context: ChangeContext) -> bool:
    """Returning to a state that was rolled back needs an approver, unless the policy never has one."""
    policy = context.effective.policy
    if policy is None or not any(find_rolled_back_state(context)):
        return False
    return any(policy.for_change_kind(kind).approvals for kind in ChangeKind)


def _find_objections(
    context: ChangeContext, gates: GateCheck, lifters: Sequence[int]
) -> Iterator[Reason]:
    yield from find_location_problems(context)
    yield from find_rolled_back_state(context)
    if context.target.runs_new_commit:
        yield ApprovalNeed.NEW_DEPLOY_COMMIT(
            "The deployment job runs the scripts of commit {commit:.12}, which is not part of the release.",
            commit=context.change_request.commit,
        )
    if context.restored_unapproved:
        yield explain_never_approved(context.restored_unapproved.number)
    if gates.needs_two_people and not (context.policy and context.policy.has_approval_rules):
        yield ApprovalNeed.SECOND_PERSON("An author is unknown.")
    if lifters:
        reason = ApprovalNeed.LIFTED_BLOCK("Someone involved in this change lifted a block.")
        yield replace(reason, user_ids=tuple(dict.fromkeys(lifters)))
