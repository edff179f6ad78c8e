"""Evaluate a change request against its policy.

Read-only. ``releases.workflow.apply_evaluation`` stores the result.
"""

from collections.abc import Mapping
from typing import Any

from releases.approvals.statement import build_approval_statement, compute_statement_digest
from releases.context.change import ChangeContext
from releases.evaluation.result import ChangeRequestEvaluation
from releases.rules.approvals.counting import count_approvals
from releases.rules.approvals.requirement import ApprovalRequirement, determine_requirement
from releases.rules.approvals.risk_acceptance import find_unaccepted_risks
from releases.rules.blockers.stage import find_blockers
from releases.rules.gates.stage import GateCheck, check_gates


def evaluate(context: ChangeContext) -> ChangeRequestEvaluation:
    """Run the stages. The number of queries does not depend on the number of gates, items or users."""
    gates = check_gates(context)
    requirement = determine_requirement(context, gates)
    document = _build_statement(context, gates, requirement)
    digest = compute_statement_digest(document)
    count = count_approvals(context, gates, requirement, digest)
    unaccepted = find_unaccepted_risks(context, requirement.risks, count)
    blockers = find_blockers(context, gates.findings, count.review)
    return ChangeRequestEvaluation(
        context, gates, requirement, document, digest, count, unaccepted, blockers, context.start
    )


def _build_statement(
    context: ChangeContext, gates: GateCheck, requirement: ApprovalRequirement
) -> Mapping[str, Any]:
    dry_run = context.target.dry_run
    return build_approval_statement(
        context.change_request,
        context.effective,
        [finding.statement_entry for finding in gates.findings],
        context.steps,
        context.quarantines,
        requirement.standard.statement_entry if requirement.standard else None,
        target=context.target.description,
        diff=dry_run.statement_entry if dry_run else {},
        overwritten=[change.number for change in context.past.overwritten],
        model_risk_tiers=context.model_tiers,
    )
