"""With `emergency.skip_prerequisites`, an unmet prerequisite warns, and becomes a serious risk."""

from collections.abc import Sequence

from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.models import ChangeKind
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict


def skip_prerequisites(
    context: ChangeContext, findings: Sequence[GateFinding]
) -> list[GateFinding]:
    if context.kind != ChangeKind.EMERGENCY:
        return list(findings)
    skippable = context.effective.skippable_prerequisites
    return [_skip(context, row) if row.gate in skippable else row for row in findings]


def _skip(context: ChangeContext, finding: GateFinding) -> GateFinding:
    warning = finding._replace(outcome=GateOutcome(GateVerdict.WARN, finding.outcome.message))
    if not finding.is_passing:
        return warning._replace(unmet={})
    # Reaching staging after all must not invalidate the approval that did without it.
    approved = context.approved_statement
    was_skipped = approved and warning.statement_entry in approved.document["gates"]
    return warning if was_skipped else finding
