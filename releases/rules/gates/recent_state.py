"""An expired waiver or a vulnerability does not block the rollback to a recent good state.

An old release cannot be fixed during an incident. The gate warns, and becomes a serious risk.
"""

from collections.abc import Sequence
from dataclasses import replace

from releases.approvals.duties.involvement import ChangeInvolvement
from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.models import Waiver
from releases.policy.document.combine import get_layer_name
from releases.policy.document.document import DEFAULT_RECOVERY_HOURS
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.policy_gates import evaluate_ignoring
from releases.rules.gates.running_vulnerabilities import find_requested_vulnerabilities
from releases.rules.gates.waivers import covers_finding
from releases.states import GateVerdict


def exempt_recent_state(
    context: ChangeContext, findings: Sequence[GateFinding], involvement: ChangeInvolvement
) -> list[GateFinding]:
    if not any(_may_exempt(context, row) for row in findings):
        return list(findings)
    unexpired = {(row.gate, row.item): row for row in evaluate_ignoring(context, {})}
    vulnerabilities = find_requested_vulnerabilities(context, [*findings, *unexpired.values()])
    fixed = evaluate_ignoring(context, vulnerabilities)
    only_vulnerable = {(row.gate, row.item) for row in fixed if row.is_passing}

    def exempt(finding: GateFinding) -> GateFinding:
        key = finding.gate, finding.item
        failure, waiver = (
            unexpired.get(key, finding),
            _find_last_waiver(context, finding, involvement),
        )
        if waiver and waiver.ended_at:
            advice = f"Waiver {waiver.pk} was revoked. Request a new one, or choose another state."
            return finding._replace(outcome=replace(finding.outcome, satisfied_by=advice))
        if waiver and covers_finding(context, waiver, failure):
            note = f"Waiver {waiver.pk} allowed this earlier, so it does not block this rollback."
            return _warn(finding, failure, note)
        if key in only_vulnerable:
            return _warn(finding, failure, "Vulnerabilities do not block this rollback.")
        return finding

    return [exempt(row) if _may_exempt(context, row) else row for row in findings]


def _may_exempt(context: ChangeContext, finding: GateFinding) -> bool:
    if finding.is_passing or finding.is_pending or context.restored is None:
        return False
    layer = context.effective.layers.get(get_layer_name(finding.gate))
    hours = layer.immediate_rollback.within_hours if layer and layer.immediate_rollback else 0
    return context.recovery.ran_within(max(hours, DEFAULT_RECOVERY_HOURS))


def _find_last_waiver(
    context: ChangeContext, finding: GateFinding, involvement: ChangeInvolvement
) -> Waiver | None:
    """Return the newest one that was revoked, cleared a deployment, or applied to this request."""
    version = finding.item.artifact_version_id if finding.item else None
    for waiver in context.recovery.past_waivers:
        if waiver.gate != finding.gate or waiver.artifact_version_id not in {None, version}:
            continue
        if waiver.ended_at or waiver.change_request.deployed_at:
            return waiver
        applies = waiver.artifact_version_id or waiver.change_request == context.change_request
        if applies and not involvement.reason(waiver.waived_by_id, waiver.waived_at):
            return waiver
    return None


def _warn(finding: GateFinding, failure: GateFinding, note: str) -> GateFinding:
    outcome = GateOutcome(GateVerdict.WARN, f"{failure.outcome.description} {note}")
    return finding._replace(outcome=outcome, unmet=failure.violations, exceeds_waiver=False)
