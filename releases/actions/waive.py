"""Waive a gate: accept for a while what it has against a change."""

from datetime import datetime, timedelta
from typing import Final

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.errors import InvalidInput, WrongMoment
from catalog.models import User
from catalog.permissions import Permission, require
from catalog.validation import check_reason, check_text
from releases.audit_events import ReleaseEvent
from releases.baselines.scope import require_permission_over_gate
from releases.errors import SelfApproval
from releases.evaluation import Evaluation, evaluate
from releases.findings import GateFinding
from releases.locking import lock_change_request
from releases.marking import mark_for_evaluation
from releases.models import ChangeRequest, Waiver
from releases.outcomes import GateVerdict
from releases.settling import settle
from releases.signing import refuse_stale
from releases.states import CHECKED_AGAIN
from releases.waiving import NEVER_WAIVED, build_scope

LONGEST: Final = timedelta(days=366)
LONGEST_TEXT: Final = 2000


@transaction.atomic(durable=True)
def waive(
    number: int,
    *,
    gate: str,
    reason: str,
    expires_at: datetime,
    compensating_control: str = "",
    artifact_version: int | None = None,
    statement_digest: str = "",
    by: User,
) -> Waiver:
    """Accept the gate's current violations until a date. New or worse ones block again.

    Args:
        gate: its name, as in the policy.
        compensating_control: what is done instead, so that nothing happens meanwhile.
        artifact_version: id of a version in the release. The waiver then holds for this version in every
            request for the environment; without one, for this request.
        statement_digest: the statement that the user reviewed, if the client sends it.

    Raises:
        NotPermitted: without ``waive_gate`` in the environment, or ``edit_policies`` for a baseline's gate.
        SelfApproval: the user is involved in the change.
        StaleStatement: the request changed since ``statement_digest``.
        InvalidInput: no such gate holds it up, there is no reason, or no end within a year.
        WrongMoment: the request has begun or ended.
    """
    change_request = lock_change_request(number)
    require(Permission.WAIVE_GATE, by, change_request.environment)
    why = check_reason(reason, ask="Say why this can be accepted: whoever signs reads it.")
    control = check_text("compensating_control", compensating_control, longest=LONGEST_TEXT)
    now = timezone.now()
    if not now < expires_at <= now + LONGEST:
        raise InvalidInput.of("expires_at", "A waiver ends in the future, within a year.")
    if change_request.state not in CHECKED_AGAIN:
        raise WrongMoment(f"{change_request.label} has begun or ended: no gate holds it up.")
    evaluation = evaluate(change_request, at=now)
    findings = _held_up_by(evaluation, gate, artifact_version)
    finding = findings[0]
    require_permission_over_gate(gate, by)
    _refuse_own(evaluation, findings, by)
    if statement_digest:
        refuse_stale(change_request, statement_digest, evaluation)
    made = Waiver.objects.create(
        change_request=change_request,
        environment=change_request.environment,
        artifact_version_id=artifact_version,
        gate=gate,
        outcome=finding.waived_outcome or finding.outcome.outcome,
        found=" ".join(one.outcome.sentence for one in findings),
        scope=build_scope(findings),
        reason=why,
        compensating_control=control.strip(),
        waived_by=by,
        expires_at=expires_at,
    )
    record(
        ReleaseEvent.GATE_WAIVED,
        subject=change_request,
        by=by,
        private={"reason": why, "control": made.compensating_control},
        waiver=made.pk,
        gate=gate,
        found=str(made.outcome),
        about=str(finding.item.artifact_version) if finding.item and artifact_version else None,
        until=f"{expires_at:%Y-%m-%d %H:%M} UTC",
        what=_what(made, finding),
    )
    settle(change_request, by=by, why=f"the gate {gate} was waived")
    if artifact_version is not None:
        mark_for_evaluation(concerned_by(made) & ~Q(pk=change_request.pk))
    return made


def concerned_by(waiver: Waiver) -> Q:
    """Return the change requests that the waiver may let through."""
    if waiver.artifact_version is None:
        return Q(pk=waiver.change_request_id)
    return Q(
        environment=waiver.environment_id,
        release__in=waiver.artifact_version.releases.values("pk"),
    )


def waivable(change_request: ChangeRequest) -> dict[str, str]:
    """Return what each gate that holds the request up says of all it is about, as it was evaluated last."""
    says: dict[str, str] = {}
    for each in change_request.gate_results.all():
        blocks = not GateVerdict(each.outcome).lets_through or each.outcome == GateVerdict.WAIVED
        if blocks and each.name not in NEVER_WAIVED:
            says[each.name] = f"{says.get(each.name, '')} {each.detail}".strip()
    return says


def _held_up_by(evaluation: Evaluation, gate: str, version: int | None) -> list[GateFinding]:
    if gate in NEVER_WAIVED:
        raise InvalidInput.of(
            "gate",
            "Nobody waives this one: while an author is unknown, nobody can be kept from signing their own "
            "work. Name the authors, or let the policy allow it.",
        )
    blocking = [
        each
        for each in evaluation.gates
        if not each.lets_through or each.outcome.outcome == GateVerdict.WAIVED
    ]
    found = [each for each in blocking if each.gate == gate]
    if not found:
        names = ", ".join(dict.fromkeys(each.gate for each in blocking)) or "none"
        raise InvalidInput.of("gate", f"No gate {gate!r:.80} holds this up. These do: {names}.")
    if version is None:
        return found
    for each in found:
        if each.item and each.item.artifact_version_id == version:
            return [each]
    raise InvalidInput.of("artifact_version", f"The gate {gate} has nothing against this version.")


def _refuse_own(evaluation: Evaluation, findings: list[GateFinding], by: User) -> None:
    if any(by.pk in finding.uploaders for finding in findings):
        raise SelfApproval(
            "You sent the report that this gate was read from. Somebody else has to accept what it says."
        )
    evaluation.involvement.require_uninvolved(by, "Nobody waives a gate of their own change")


def _what(waiver: Waiver, finding: GateFinding) -> str:
    if waiver.artifact_version_id is None or finding.item is None:
        return "for this request"
    return f"for {finding.item.artifact_version} on {waiver.environment.name}"
