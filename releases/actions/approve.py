"""Approve or endorse a change request: one user's decision on one approval statement."""

from collections.abc import Collection, Sequence
from functools import partial
from typing import Any, NamedTuple

from django.db import transaction

from audit.recording.record import record
from catalog.accounts.authentication_methods import describe_method
from catalog.errors import DomainError
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.db.nesting import call_nested
from common.governance import Safeguard, governed
from releases.actions.unpin import unpin_environment
from releases.approvals.accepted_risks import RiskAcceptance, build_acceptance, get_acceptances
from releases.approvals.duties.token_issuers import has_issued_build_token
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.clearance.tracking import refresh_clearance
from releases.context.change import ChangeContext
from releases.errors import (
    AlreadyDecided,
)
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import Approval, ApprovalDecision, ChangeRequest, Pin, Statement
from releases.reasons.findings import get_ids
from releases.rules.approvals.explanations import COUNTED_ONCE
from releases.states import APPROVED_STATES
from releases.validation.conditions import NewCondition, add_conditions
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.approval_checks import (
    check_can_approve,
    check_can_endorse,
    check_not_already_decided,
    check_reauthentication,
    get_pending_statement,
)
from releases.workflow.decisions import (
    check_statement_is_current,
    clean_comment,
    record_denied_decision,
)


class _Review(NamedTuple):
    """What a user has sent."""

    decision: ApprovalDecision
    statement_digest: str
    comment: str
    conditions: Sequence[NewCondition]
    reauthentication: str
    risks: Collection[str] | None


@governed(Safeguard.SECOND_PERSON)
def approve(
    number: int,
    *,
    statement_digest: str,
    comment: str = "",
    conditions: Sequence[NewCondition] = (),
    reauthentication: str = "",
    risks: Collection[str] | None = None,
    unpin: bool = False,
    by: User,
) -> ChangeRequest:
    """Record the user's approval or, if they have approved, their acceptance of later risks.

    A denied attempt is recorded too, in a separate transaction.

    Args:
        statement_digest: the approval statement that the user reviewed.
        conditions: follow-up work that the user requires. It does not delay the deployment.
        reauthentication: the method with which the user just re-authenticated, if any.
        risks: the IDs of the serious findings that the user was shown. Without them, the approval covers
            those known now, and is not recorded as having seen them.
        unpin: also end the environment's pin, if it has one. Either both happen, or neither.

    Raises:
        NotPermitted: the user has no role that may approve here.
        SelfApproval: the user is involved in the change.
        NotAnApprover: no approval rule includes the user.
        AlreadyDecided: the user, or their delegate or principal, has already approved this
            statement.
        StaleStatement: the request changed since the user reviewed it.
        IllegalTransition: the request is not awaiting approval.
        InvalidInput: the comment or a condition is invalid.
        ReauthenticationRequired: the policy requires a method that the user has not just used.
    """
    review = _Review(
        ApprovalDecision.APPROVED, statement_digest, comment, conditions, reauthentication, risks
    )
    try:
        return (_decide_and_unpin if unpin else _decide)(number, review, by=by)
    except DomainError as error:
        record_denied_decision(number, error, by=by)
        raise


@governed(Safeguard.SECOND_PERSON)
def endorse_change(
    number: int,
    *,
    statement_digest: str,
    comment: str = "",
    reauthentication: str = "",
    risks: Collection[str] | None = None,
    by: User,
) -> ChangeRequest:
    """Record that a requester or registrar has reviewed the work of others. Someone else must approve.

    Raises:
        NotAnApprover: the user's endorsement cannot count. Otherwise as ``approve``.
    """
    review = _Review(
        ApprovalDecision.ENDORSED, statement_digest, comment, (), reauthentication, risks
    )
    return _decide(number, review, by=by)


@transaction.atomic(durable=True)
def _decide_and_unpin(number: int, review: _Review, *, by: User) -> ChangeRequest:
    environments = Environment.objects.select_for_update(of=("self",), no_key=True)
    environment = environments.filter(change_requests=number).first()
    if environment and Pin.objects.active().filter(environment=environment).exists():
        call_nested(partial(unpin_environment, environment, reason=f"Approved CR-{number}.", by=by))
    return call_nested(partial(_decide, number, review, by=by))


@transaction.atomic(durable=True)
def _decide(number: int, review: _Review, *, by: User) -> ChangeRequest:
    change_request = lock_change_request(number)
    require_permission(Permission.APPROVE_CHANGE, by, change_request.environment)
    review = review._replace(comment=clean_comment(review.comment))
    evaluation = evaluate(ChangeContext(change_request))
    if evaluation.unaccepted.risks and change_request.state in APPROVED_STATES:
        # No worker has handled the new risk yet.
        apply_evaluation(change_request, by=by, why="a risk was found", evaluation=evaluation)
        evaluation = evaluate(ChangeContext(change_request))
    is_approval = review.decision == ApprovalDecision.APPROVED
    (check_can_approve if is_approval else check_can_endorse)(change_request, evaluation, by=by)
    acceptance = build_acceptance(evaluation.findings, review.risks, evaluation.at)
    approval = next((row for row in evaluation.approvals if row.person_id == by.pk), None)
    if not (approval and _accepts_more(evaluation, approval, acceptance)):
        check_not_already_decided(evaluation.context, by=by)
    if by.pk in evaluation.review.get_counted_once() - evaluation.unaccepted.needed_people:
        raise AlreadyDecided(f"You {COUNTED_ONCE}. {change_request.label} needs another approver.")
    check_statement_is_current(change_request, review.statement_digest, evaluation)
    statement = get_pending_statement(
        change_request, is_needed=by.pk in evaluation.unaccepted.needed_people
    )
    check_reauthentication(change_request, evaluation, review.reauthentication)
    if approval:
        _accept_risks(evaluation, approval, review, acceptance, by=by)
    else:
        approval = _create_approval(evaluation, statement, review, acceptance, by=by)
    add_conditions(change_request, review.conditions, by=by)
    if change_request.awaits_deployer:
        refresh_clearance(change_request)
        return change_request
    # If the request still shows an earlier statement, or has new conditions, it must be evaluated again.
    is_current = statement.digest == evaluation.digest and not review.conditions
    updated = evaluation.with_approval(approval) if is_current else None
    apply_evaluation(change_request, by=by, why="an approval was added", evaluation=updated)
    return change_request


def _accepts_more(
    evaluation: ChangeRequestEvaluation, approval: Approval, acceptance: RiskAcceptance
) -> bool:
    """Return whether the request waits for this person, and they are not repeating an earlier form."""
    earlier = (row["findings"] for row in get_acceptances(approval, evaluation.findings))
    is_needed = approval.person_id in evaluation.unaccepted.needed_people
    return is_needed and bool(set(acceptance["findings"]).difference(*earlier))


def _create_approval(
    evaluation: ChangeRequestEvaluation,
    statement: Statement,
    review: _Review,
    acceptance: RiskAcceptance,
    *,
    by: User,
) -> Approval:
    change_request, is_approval = (
        evaluation.context.change_request,
        review.decision == ApprovalDecision.APPROVED,
    )
    roles = list(evaluation.approvers.roles.get(by.pk, ())) if evaluation.approvers else []
    approval = Approval.objects.create(
        change_request=change_request,
        statement=statement,
        person=by,
        person_name=by.display_name,
        roles=roles,
        decision=review.decision,
        comment=review.comment,
        reauthentication=review.reauthentication,
        accepted_risks=[acceptance] if evaluation.findings else [],
    )
    has_issued = has_issued_build_token(by, evaluation.context.history.versions)
    record(
        ReleaseEvent.APPROVED if is_approval else ReleaseEvent.ENDORSED,
        subject=change_request,
        by=by,
        private={"comment": review.comment},
        approval=approval.pk,
        statement_digest=review.statement_digest,
        roles=roles,
        as_roles=_describe_approver(roles, review.reauthentication)
        + (", and had issued the CI token that built it" if has_issued else ""),
        meaning="approval" if is_approval else "confirmation",
        **_get_optional_fields(evaluation, review, acceptance, issued_ci_token=has_issued),
    )
    return approval


def _accept_risks(
    evaluation: ChangeRequestEvaluation,
    approval: Approval,
    review: _Review,
    acceptance: RiskAcceptance,
    *,
    by: User,
) -> None:
    approval.accepted_risks = [*get_acceptances(approval, evaluation.findings), acceptance]
    approval.save(update_fields=["accepted_risks"])
    record(
        ReleaseEvent.RISKS_ACCEPTED,
        subject=evaluation.context.change_request,
        by=by,
        private={"comment": review.comment},
        approval=approval.pk,
        statement_digest=review.statement_digest,
        **_get_optional_fields(evaluation, review, acceptance),
    )


def _get_optional_fields(
    evaluation: ChangeRequestEvaluation, review: _Review, acceptance: RiskAcceptance, **others: Any
) -> dict[str, Any]:
    """Omit these fields of the event when they are empty, so that other entries keep their format."""
    accepted, risks = set(acceptance["findings"]), evaluation.requirement.risks.introduced
    codes = sorted({risk.code for risk in risks if get_ids(risk.findings) & accepted})
    fields = {
        "reauthentication": review.reauthentication,
        "risks_seen" if acceptance["was_shown"] else "risks_covered": codes,
        **others,
    }
    return {name: value for name, value in fields.items() if value}


def _describe_approver(roles: list[str], method: str) -> str:
    as_roles = f" as {', '.join(roles)}" if roles else ""
    return as_roles + (f" after re-authenticating with {describe_method(method)}" if method else "")
