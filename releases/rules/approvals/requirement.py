"""The second stage of an evaluation: which approval rules apply, and whom they exclude."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from catalog.access.involvement import InvolvementDetail
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.context.change import ChangeContext
from releases.policy.document import ApprovalRule, Policy, StandardChangeRules
from releases.policy.standard_change_result import StandardChangeResult
from releases.reasons import ApprovalNeed, Effect, Ineligibility, Reason
from releases.rules.approvals.approval_free import explain_never_approved, find_content_reasons
from releases.rules.approvals.self_service import find_self_service
from releases.rules.approvals.standard_changes import classify_standard_change
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.stage import GateCheck
from releases.rules.returning_content import find_location_problems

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
    standard: StandardChangeResult | None = None
    """Whether this is a standard change; None if the policy defines none."""
    objections: Sequence[Reason] = ()
    """Why the change has no approval-free path, whatever the policy allows."""
    self_service: Sequence[Reason] = ()

    @property
    def reasons(self) -> list[Reason]:
        """Why the change needs approval, if the policy exempts some changes."""
        if not self.policy or not self.policy.approvals:
            return []
        reasons = self.standard.reasons if self.standard else ()
        codes = {reason.code for reason in reasons}
        return [*reasons, *(reason for reason in self.objections if reason.code not in codes)]


def determine_requirement(context: ChangeContext, gates: GateCheck) -> ApprovalRequirement:
    if context.policy is None:
        return ApprovalRequirement(None, gates.involvement)
    self_service = find_self_service(context, gates)
    lifters = [pk for act in self_service if act.is_serious for pk in act.user_ids]
    objections = [
        reason.with_effect(Effect.APPROVAL) for reason in _find_objections(context, gates, lifters)
    ]
    policy, standard = select_approval_rules(context, context.policy, gates.findings, objections)
    is_lifted_alone = lifters and context.environment.protected
    needs_anyone = gates.needs_two_people or context.restored_unapproved or is_lifted_alone
    if needs_anyone and not policy.approvals:
        policy = replace(policy, approvals=(_INDEPENDENT_REVIEW,))
    involvement = gates.involvement.including(lifters, _LIFTED_BLOCK)
    return ApprovalRequirement(policy, involvement, standard, objections, self_service)


def select_approval_rules(
    context: ChangeContext,
    policy: Policy,
    gates: Sequence[GateFinding],
    objections: Sequence[Reason],
) -> tuple[Policy, StandardChangeResult | None]:
    """Return the policy without the rules that the change is exempt from, and its classification."""

    def classify(section: StandardChangeRules) -> StandardChangeResult:
        result = classify_standard_change(context, section, gates)
        return replace(result, reasons=tuple(dict.fromkeys([*result.reasons, *objections])))

    effective = context.effective
    policy, standard = effective.apply_standard_changes(policy, context.kind, classify)
    if objections and not policy.approvals and effective.policy:
        policy = replace(policy, approvals=effective.policy.approvals)
    return policy, standard


def _find_objections(
    context: ChangeContext, gates: GateCheck, lifters: Sequence[int]
) -> Iterator[Reason]:
    yield from find_content_reasons(context, gates.findings)
    yield from find_location_problems(context)
    if context.target.runs_new_commit:
        yield ApprovalNeed.NEW_DEPLOY_COMMIT(
            "The deployment job runs the scripts of commit {commit:.12}, which is not part of the release.",
            commit=context.change_request.commit,
        )
    if context.restored_unapproved:
        yield explain_never_approved(context.restored_unapproved.number)
    if gates.needs_two_people and not (context.policy and context.policy.approvals):
        yield ApprovalNeed.SECOND_PERSON("An author is unknown.")
    if lifters:
        reason = ApprovalNeed.LIFTED_BLOCK("Someone involved in this change lifted a block.")
        yield replace(reason, user_ids=tuple(dict.fromkeys(lifters)))
