"""Waive a gate: accept its current violations for a limited time."""

from datetime import datetime, timedelta
from typing import Final

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_reason, check_text
from catalog.errors import InvalidInput, InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_with_open_requests
from releases.changes.reevaluation import mark_for_evaluation
from releases.context.change import ChangeContext
from releases.errors import SelfApproval
from releases.evaluation.evaluator import evaluate
from releases.evaluation.model_owners import include_model_owners
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest, Waiver, WaiverRequest, WaiverRequestState
from releases.policy.baselines.scope import require_baseline_gate_permission
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.waivers import NON_WAIVABLE_GATES, build_waiver_scope
from releases.states import REEVALUATED_STATES, GateVerdict
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.decisions import check_statement_is_current

MAX_WAIVER_DURATION: Final = timedelta(days=366)
MAX_TEXT_LENGTH: Final = 2000


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def waive_gate(
    number: int,
    *,
    gate: str,
    reason: str,
    expires_at: datetime,
    compensating_control: str = "",
    artifact_version: int | None = None,
    statement_digest: str | None = None,
    by: User,
) -> Waiver:
    """Accept the gate's current violations until a date. New or worse ones block again.

    Under cross review, a commit author's waiver waits for ``confirm_waiver``.

    Args:
        gate: the gate's name in the policy.
        compensating_control: the measure that mitigates the risk in the meantime.
        artifact_version: ID of a version in the release. The waiver then applies to that version in
            every request for the environment; otherwise only to this request.
        statement_digest: the statement that the user reviewed. Only the API may omit it.

    Raises:
        NotPermitted: without ``waive_gate`` in the environment, or ``edit_policies`` for a
            baseline's gate.
        SelfApproval: the user is involved in the change, or owns a model whose validation the gate reads.
        StaleStatement: the request changed since ``statement_digest``.
        InvalidInput: the gate is not blocking, the reason is missing, or the expiry is out of
            range.
        InvalidState: the request has started or ended.
    """
    change_request = lock_with_open_requests(number)
    require_permission(Permission.WAIVE_GATE, by, change_request.environment)
    clean_reason = check_reason(
        reason,
        required_message="Enter why the risk is acceptable. The reason is shown to approvers.",
    )
    control = check_text("compensating_control", compensating_control, max_length=MAX_TEXT_LENGTH)
    now = timezone.now()
    if not now < expires_at <= now + MAX_WAIVER_DURATION:
        raise InvalidInput.for_field(
            "expires_at", "The expiry must be in the future and within one year."
        )
    if change_request.state not in REEVALUATED_STATES:
        raise InvalidState(
            f"Cannot waive a gate on {change_request.label} because it has already started or "
            "ended. Waivers must be added before deployment starts."
        )
    evaluation = evaluate(ChangeContext(change_request, at=now))
    findings = get_blocking_findings(evaluation, gate, artifact_version)
    finding = findings[0]
    require_baseline_gate_permission(gate, by)
    _check_not_involved(evaluation, findings, by)
    is_author = bool(evaluation.involvement.reason(by.pk, now))
    if statement_digest is not None:
        check_statement_is_current(change_request, statement_digest, evaluation)
    waiver = Waiver.objects.create(
        change_request=change_request,
        environment=change_request.environment,
        artifact_version_id=artifact_version,
        gate=gate,
        outcome=finding.waived_outcome or finding.outcome.outcome,
        found=" ".join(result.outcome.description for result in findings),
        scope=build_waiver_scope(findings),
        reason=clean_reason,
        compensating_control=control.strip(),
        waived_by=by,
        needs_confirmation=is_author,
        expires_at=expires_at,
    )
    record(
        ReleaseEvent.GATE_WAIVED,
        subject=change_request,
        by=by,
        private={"reason": clean_reason, "control": waiver.compensating_control},
        waiver=waiver.pk,
        gate=gate,
        found=str(waiver.outcome),
        about=finding.item.artifact_version.reference
        if finding.item and artifact_version
        else None,
        until=f"{expires_at:%Y-%m-%d %H:%M} UTC",
        what=_describe_scope(waiver, finding) + (", subject to confirmation," if is_author else ""),
    )
    if is_author:
        _request_confirmation(waiver)
    else:
        apply_waiver(waiver, change_request, by=by)
    return waiver


@governed(Safeguard.SYSTEM_ONLY)
def apply_waiver(waiver: Waiver, change_request: ChangeRequest, *, by: User) -> None:
    """Evaluate the requests for which the waiver has just taken effect. Its own must be locked."""
    evaluation = apply_evaluation(change_request, by=by, why=f"the gate {waiver.gate} was waived")
    if waiver.confirmed_by_id or all(
        row.is_passing for row in evaluation.gates if row.gate == waiver.gate
    ):
        _grant_pending_request(waiver, by)
    if waiver.artifact_version_id is not None:
        mark_for_evaluation(find_requests_affected_by_waiver(waiver) & ~Q(pk=change_request.pk))


def find_requests_affected_by_waiver(waiver: Waiver) -> Q:
    """Return a filter for the change requests that the waiver can affect."""
    if waiver.artifact_version is None:
        return Q(pk=waiver.change_request_id)
    return Q(
        environment=waiver.environment_id,
        release__in=waiver.artifact_version.releases.values("pk"),
    )


def get_waivable_gates(
    change_request: ChangeRequest, *, include_waived: bool = True
) -> dict[str, str]:
    """Return the message of each gate that can be waived, as of the last evaluation."""
    messages: dict[str, str] = {}
    for result in change_request.gate_results.all():
        is_renewable = include_waived and result.outcome == GateVerdict.WAIVED
        blocks = is_renewable or not GateVerdict(result.outcome).is_passing
        if blocks and result.name not in NON_WAIVABLE_GATES:
            messages[result.name] = f"{messages.get(result.name, '')} {result.detail}".strip()
    return messages


def get_blocking_findings(
    evaluation: ChangeRequestEvaluation, gate: str, version: int | None
) -> list[GateFinding]:
    """Return the failed or waived findings of the gate, or only the one for an artifact version.

    Raises:
        InvalidInput: there is none, or the gate cannot be waived.
    """
    if gate in NON_WAIVABLE_GATES:
        raise InvalidInput.for_field(
            "gate",
            "This gate cannot be waived: separation of duties cannot be enforced while an author "
            "is unknown. Add the missing authors, or allow unknown authors in the policy.",
        )
    blocking = [
        gate
        for gate in evaluation.gates
        if not gate.is_passing or gate.outcome.outcome == GateVerdict.WAIVED
    ]
    matches = [result for result in blocking if result.gate == gate]
    if not matches:
        names = ", ".join(dict.fromkeys(result.gate for result in blocking)) or "none"
        raise InvalidInput.for_field(
            "gate", f"The gate {gate!r:.80} is not blocking this request. Blocking gates: {names}."
        )
    if version is None:
        return matches
    for result in matches:
        if result.item and result.item.artifact_version_id == version:
            return [result]
    raise InvalidInput.for_field(
        "artifact_version", f"The gate {gate} does not block this artifact version."
    )


def _request_confirmation(waiver: Waiver) -> None:
    """Attach the waiver to the gate's waiver request, which reaches the inboxes of those who may waive."""
    fields = {"waiver": waiver, "excluded_ids": [waiver.waived_by_id]}
    request, is_new = WaiverRequest.objects.update_or_create(
        change_request=waiver.change_request,
        gate=waiver.gate,
        state=WaiverRequestState.PENDING,
        defaults=fields,
        create_defaults={**fields, "reason": waiver.reason, "requested_by": waiver.waived_by},
    )
    if is_new:
        record(
            ReleaseEvent.WAIVER_REQUESTED,
            subject=waiver.change_request,
            by=waiver.waived_by,
            private={"reason": waiver.reason},
            waiver_request=request.pk,
            gate=waiver.gate,
        )


def _grant_pending_request(waiver: Waiver, by: User) -> None:
    pending = WaiverRequest.objects.pending()
    for request in pending.filter(change_request=waiver.change_request, gate=waiver.gate):
        request.state, request.waiver = WaiverRequestState.GRANTED, waiver
        request.decided_by, request.decided_at = by, timezone.now()
        request.save()
        record(
            ReleaseEvent.WAIVER_REQUEST_GRANTED,
            subject=waiver.change_request,
            by=by,
            waiver_request=request.pk,
            waiver=waiver.pk,
            gate=waiver.gate,
        )


def _check_not_involved(
    evaluation: ChangeRequestEvaluation, findings: list[GateFinding], by: User
) -> None:
    if any(by.pk in finding.uploaders for finding in findings):
        raise SelfApproval(
            "You cannot waive this gate because you uploaded a report that it reads. Ask another user."
        )
    involvement = include_model_owners(evaluation.involvement, findings)
    involvement.without_cross_reviewers().require_uninvolved(
        by, "You cannot waive a gate on your own change"
    )


def _describe_scope(waiver: Waiver, finding: GateFinding) -> str:
    if waiver.artifact_version_id is None or finding.item is None:
        return "for this request"
    return f"for {finding.item.artifact_version} on {waiver.environment.name}"
