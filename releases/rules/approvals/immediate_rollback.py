"""`rollback.immediate`: a person restores a recent good state now, and another reviews it afterward."""

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from releases.context.change import ChangeContext
from releases.gates.limits import EXPLOITED
from releases.models import ChangeKind
from releases.policy.document.combine import get_layer_name
from releases.policy.document.document import ImmediateRollbackRules
from releases.reasons import ApprovalNeed, Effect, Reason, Risk
from releases.rules.approvals.approval_free import find_content_reasons
from releases.rules.gates.stage import GateCheck
from releases.rules.risks.classification import needs_approver
from releases.rules.risks.stage import ChangeRisks
from releases.states import OPEN_STATES

_REJECTIONS: Final = frozenset({Risk.EARLIER_REJECTION, Risk.REJECTED_MODEL})
_DANGEROUS_LEVELS: Final = frozenset({"malware", EXPLOITED})


class ImmediateRollback(NamedTuple):
    layers: Collection[str] = ()
    """The policies whose approval rules it skips."""
    objections: Sequence[Reason] = ()
    """Why the other policies with that setting do not let it."""


def check_immediate_rollback(
    context: ChangeContext, gates: GateCheck, risks: ChangeRisks, objections: Sequence[Reason]
) -> ImmediateRollback:
    """``objections`` are those that end every approval-free path."""
    request = context.change_request
    settings = {
        name: layer.immediate_rollback
        for name, layer in context.effective.layers.items()
        if layer.immediate_rollback
    }
    if context.kind != ChangeKind.ROLLBACK or not settings:
        return ImmediateRollback()
    if request.state not in OPEN_STATES:
        return ImmediateRollback(list(settings) if request.is_immediate else ())
    problems = {name: _check_requester_and_state(context, row) for name, row in settings.items()}
    layers = [name for name, problem in problems.items() if problem is None]
    if layers and (effects := [*objections, *_check_effects(context, gates, risks, layers)]):
        return ImmediateRollback((), [row.with_effect(Effect.APPROVAL) for row in effects])
    return ImmediateRollback(layers, [problem for problem in problems.values() if problem])


def _check_requester_and_state(
    context: ChangeContext, rules: ImmediateRollbackRules
) -> Reason | None:
    if context.recovery.requester_roles.isdisjoint(rules.roles):
        return ApprovalNeed.NOT_IMMEDIATE(
            "To skip approval, its requester must be a person with the role {roles}.",
            roles=" or ".join(rules.roles),
        )
    if context.recovery.last_run is None:
        return ApprovalNeed.NOT_IMMEDIATE(
            "The result is not a good state that ran here under an enforced policy."
        )
    if not context.recovery.ran_within(rules.within_hours):
        return ApprovalNeed.NOT_IMMEDIATE(
            "The state was replaced more than {hours} hour{hours:plural} ago.",
            hours=rules.within_hours,
        )
    return None


def _check_effects(
    context: ChangeContext, gates: GateCheck, risks: ChangeRisks, layers: Collection[str]
) -> Iterator[Reason]:
    """Yield what the requester cannot accept alone."""
    yield from find_content_reasons(context, gates.findings, accepts_scans=True)
    for risk in risks.introduced:
        if needs_approver(risk, ChangeKind.ROLLBACK) or risk.code in _REJECTIONS:
            yield risk
    for gate in gates.unmet:
        if get_layer_name(gate.gate) not in layers:
            yield ApprovalNeed.NOT_IMMEDIATE(
                "The gate {name} is not met, and its policy requires an approver for that.",
                name=gate.gate,
            )
    dangerous = {
        row.name
        for row in context.exposure.vulnerabilities
        if row.new_levels & _DANGEROUS_LEVELS and not row.has_exception
    }
    if dangerous:
        yield ApprovalNeed.NOT_IMMEDIATE(
            "It brings back malware or a known exploited vulnerability: {findings}.",
            findings=sorted(dangerous),
        )
