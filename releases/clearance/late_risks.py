"""Store the serious risks that arrive while a started request waits for its deployer."""

from collections.abc import Sequence

from releases.evaluation.approval_progress import serialize_rule_progress
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest
from releases.reasons import Effect, Reason
from releases.reasons.findings import get_ids
from releases.reasons.reason import list_findings
from releases.reasons.stored import REASON_FIELDS, get_reasons, replace_reasons
from releases.records.writing import update_recorded_risks
from releases.workflow.approval_upkeep import complete_legacy_approvals


def store_late_risks(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> None:
    """Update the locked request and its change record, and ask those who can accept the risks."""
    complete_legacy_approvals(evaluation)
    stored = get_reasons(change_request, Effect.RISK)
    has_new_findings = not get_ids(evaluation.findings) <= get_ids(list_findings(stored))
    if not (has_new_findings or evaluation.unaccepted.risks or change_request.held_by):
        return
    replace_reasons(change_request, Effect.RISK, _merge(stored, evaluation.find_risks()))
    change_request.waiting_for = sorted(evaluation.unaccepted.needed_people)
    if evaluation.unaccepted.risks:  # they list who must endorse
        change_request.rules = serialize_rule_progress(evaluation)
    change_request.save(update_fields=[*REASON_FIELDS, "waiting_for", "rules"])
    update_recorded_risks(change_request)


def _merge(stored: Sequence[Reason], current: Sequence[Reason]) -> list[Reason]:
    """Warnings and accepted risks stay on record, even if their cause or their approval has ended."""
    reviewed = [risk for risk in current if risk.reviewers]
    reviewed += _exclude_listed([risk for risk in stored if risk.reviewers], reviewed)
    serious = [*_exclude_listed(current, reviewed), *reviewed]
    messages = {risk.message for risk in serious}
    return serious + [risk for risk in stored if not risk.findings and risk.message not in messages]


def _exclude_listed(risks: Sequence[Reason], listed: Sequence[Reason]) -> list[Reason]:
    ids = get_ids(list_findings(listed))
    return [risk for risk in risks if not get_ids(risk.findings) <= ids]
