"""How an enforced environment treats content that it received in report-only mode.

That content was never approved. A rollback may return to the release that ran when enforcement started:
the gates that it did not pass then only warn, and an approver accepts them. New reports count as usual,
and the gates of a baseline policy need a waiver.
"""

from collections.abc import Sequence

from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.policy.document.combine import is_baseline_name
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict


def exempt_report_only_content(
    context: ChangeContext, findings: Sequence[GateFinding]
) -> list[GateFinding]:
    """Turn the findings that say nothing new about the restored request into warnings."""
    restored, policy = context.restored_unapproved, context.policy
    if restored is None or policy is None:
        return list(findings)
    recorded = restored.statement.document["gates"] if restored.statement else []
    prefix = f"It ran when enforcement started ({restored.label})."

    def exempt(finding: GateFinding) -> GateFinding:
        is_known = (
            finding.gate in policy.promotion_gate_names
            or finding.statement_entry in recorded
            or finding.has_no_report
        )
        if finding.is_passing or is_baseline_name(finding.gate) or not is_known:
            return finding
        return finding._replace(
            outcome=GateOutcome(GateVerdict.WARN, f"{prefix} {finding.outcome.description}")
        )

    return list(map(exempt, findings))
