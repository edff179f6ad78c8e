"""The clearance check. Workers, CI gates and the CLI get "deploy now" from here and nowhere else."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from django.utils import timezone

from common.text_lists import join_with_and
from releases.clearance.queue_order import (
    describe_request_ahead_in_queue,
    find_request_ahead_in_queue,
)
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.history.superseding import find_superseding_request, get_superseded_by
from releases.models import ChangeKind, ChangeRequest, StateCause
from releases.reasons import Actor, ApprovalNeed, Reason, Wait
from releases.rules.approvals.risk_acceptance import explain_unaccepted_risks, name_findings
from releases.state_history.reader import find_last_success
from releases.states import FINAL_STATES, OPEN_STATES, STARTED_STATES, ChangeRequestState

_ADVICE_AFTER_START: Final = "Accept the risks, or have the deployment marked as failed."


@dataclass(frozen=True)
class Clearance:
    """The result of one check.

    Attributes:
        causes: why the request may not be deployed now; empty if it may.
        blocked_by: number of the change request that goes first in the environment.
        is_final: waiting will not help; a new change request is needed.
        evaluation: the policy evaluation behind the result, if one was needed.
    """

    causes: tuple[Reason, ...]
    blocked_by: int | None = None
    is_final: bool = False
    evaluation: ChangeRequestEvaluation | None = None
    report_only: bool = False

    @property
    def granted(self) -> bool:
        """Whether the request may be deployed now."""
        return not self.causes

    @property
    def reasons(self) -> tuple[str, ...]:
        """The released text of each cause."""
        return tuple(cause.text for cause in self.causes)


def check_clearance(change_request: ChangeRequest, *, is_retry: bool = False) -> Clearance:
    """Evaluate gates, quarantine, approvals, calendar, lock, pin and queue position at this moment.

    This only reads, and trusts no stored result. To act on it, lock the request first
    (``deployments.actions.claim.lock_for_deployment_start``).

    Args:
        is_retry: the run that deployed this request is repeating a job. That is allowed while the
            release is still the current one and nothing else restricts the environment.
    """
    state, label = ChangeRequestState(change_request.state), change_request.label
    now = timezone.now()
    if state == ChangeRequestState.SUPERSEDED:
        return _deny_superseded(label, get_superseded_by(change_request))
    if state in FINAL_STATES and not (is_retry and _is_current(change_request)):
        ended = Wait.REQUEST_ENDED(
            "{request} is {state}.", request=label, state=state.label.lower()
        ).with_advice()
        return Clearance((ended,), is_final=True)
    check = _check_report_only if change_request.is_report_only else _check_enforced
    clearance = check(change_request, now)
    waits = clearance.evaluation.start.waits if clearance.evaluation else ()
    if stopped := tuple(reason for reason in waits if reason.code == Wait.REQUEST_ENDED):
        return Clearance(stopped, is_final=True, evaluation=clearance.evaluation)
    return clearance


def _check_enforced(change_request: ChangeRequest, now: datetime) -> Clearance:
    state, label = change_request.state, change_request.label
    if state in OPEN_STATES and change_request.expires_at and change_request.expires_at <= now:
        ended = Wait.REQUEST_ENDED("{request} has expired.", request=label).with_advice()
        return Clearance((ended,), is_final=True)
    if state in OPEN_STATES and (newer := find_superseding_request(change_request)):
        return _deny_superseded(label, newer)

    evaluation = evaluate(ChangeContext(change_request, at=now))
    reasons = [*evaluation.blockers, *evaluation.start.waits]
    if state in STARTED_STATES and not evaluation.quorum.met:
        if _has_lost_exemption_to_risk(evaluation):
            reasons.append(_explain_late_risks(evaluation))
        lost = _explain_lost_approvals(evaluation)
        return Clearance((*reasons, lost), is_final=True, evaluation=evaluation)
    unaccepted = explain_unaccepted_risks(evaluation.unaccepted, evaluation.count)
    if state in OPEN_STATES:
        reasons += [*_describe_missing_approvals(evaluation), *unaccepted]
        if not reasons and state != ChangeRequestState.QUEUED:
            reasons.append(Wait.EVALUATING("{request} is being evaluated.", request=label))
    else:
        reasons += (reason.with_advice(_ADVICE_AFTER_START) for reason in unaccepted)
    blocker = find_request_ahead_in_queue(change_request, at=now)
    if blocker is not None:
        reasons.append(describe_request_ahead_in_queue(blocker))
    return Clearance(tuple(reasons), blocked_by=blocker, evaluation=evaluation)


def _check_report_only(change_request: ChangeRequest, now: datetime) -> Clearance:
    """Only a deployment in progress delays it. The evaluation is for the record."""
    environment = change_request.environment
    if not environment.report_only:
        ended = Wait.REQUEST_ENDED(
            "The policy of {environment} is now enforced.", environment=environment.name
        ).with_advice()
        return Clearance((ended,), is_final=True)
    started = environment.change_requests.filter(state__in=STARTED_STATES)
    blocker = started.exclude(pk=change_request.pk).values_list("pk", flat=True).first()
    reasons = (describe_request_ahead_in_queue(blocker),) if blocker else ()
    return Clearance(
        reasons,
        blocked_by=blocker,
        evaluation=evaluate(ChangeContext(change_request, at=now)),
        report_only=True,
    )


def _has_lost_exemption_to_risk(evaluation: ChangeRequestEvaluation) -> bool:
    request = evaluation.context.change_request
    return request.kind == ChangeKind.PROMOTION and not request.rules and bool(evaluation.findings)


def _explain_late_risks(evaluation: ChangeRequestEvaluation) -> Reason:
    reason = ApprovalNeed.SERIOUS_RISK(
        "It introduces a serious risk: {findings}.",
        findings=name_findings(evaluation.requirement.risks.introduced),
    )
    return replace(reason, actor=Actor.REQUESTER).with_advice("Correct the cause if you can.")


def _explain_lost_approvals(evaluation: ChangeRequestEvaluation) -> Reason:
    request = evaluation.context.change_request
    if not request.rules:
        return Wait.APPROVALS_LOST(
            "{request} now needs approval, but cannot be approved because its deployment has started.",
            request=request.label,
        ).with_advice()
    return Wait.APPROVALS_LOST(
        "The approvals of {request} are no longer valid, because {cause} changed after its "
        "deployment had started. It cannot be approved again.",
        request=request.label,
        cause=evaluation.invalidation_cause,
    ).with_advice()


def _deny_superseded(label: str, newer: str) -> Clearance:
    ended = Wait.REQUEST_ENDED("{request} is superseded by {newer}.", request=label, newer=newer)
    return Clearance((ended,), is_final=True)


def _is_current(change_request: ChangeRequest) -> bool:
    """Return whether it is the last deployed request, and none of its artifacts was retired since."""
    state = find_last_success(change_request.environment_id)
    if state is None or state.change_request_id != change_request.pk:
        return False
    return not state.items.filter(ended_by__cause=StateCause.RETIREMENT).exists()


def _describe_missing_approvals(evaluation: ChangeRequestEvaluation) -> Iterator[Reason]:
    if not evaluation.quorum.met and not evaluation.blockers:
        missing = [rule.name for rule in evaluation.quorum.rules if rule.missing]
        yield ApprovalNeed.MISSING_APPROVALS(
            "Approvals are missing for {rules}.", rules=join_with_and(missing)
        )
