"""Gates on ``manifest_diff`` evidence read the rendered diff, if the deployment target renders one."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

from releases.gates import Gate, GateContext, GateItem, GateOutcome, GateReport, evaluate_on_reports
from releases.gates.gate import GateModelCard
from releases.states import GateVerdict
from report_formats.kinds.manifest_diff import ManifestDiff
from report_formats.outcomes import EvidenceOutcome


def reads_manifest_diff(gate: Gate) -> bool:
    return gate.evidence == ManifestDiff.kind


def evaluate_on_diff(
    gate: Gate,
    item: GateItem,
    diff: Mapping[str, Any],
    context: GateContext,
    at: datetime,
    card: GateModelCard | None = None,
) -> GateOutcome:
    """Evaluate the gate on ``DryRun.diff``. Uploaded diffs do not count."""
    if not diff:  # the dry run keeps the request from being approved until there is one
        return GateOutcome(
            GateVerdict.WARN, "This gate is evaluated once the manifests are rendered."
        )
    report = GateReport(ManifestDiff.kind, EvidenceOutcome.PASS, diff["facts"], at)
    outcome = evaluate_on_reports(gate, item, [report], context, at, card)
    if outcome.outcome.is_passing:
        return outcome
    # A waiver covers only the diff that its author saw.
    violations = {**outcome.violations, f"the manifest diff {diff['digest'][-16:]}": 1}
    return replace(outcome, details=violations)
