"""How gates apply to content that already ran when an environment's live state was first imported.

Such content usually has no reports and no recorded authors. Where there is nothing to evaluate, a gate
warns instead of blocking, and the approvers of the import accept that. The exemption continues while the
content stays deployed, and for a rollback to it. A report that exists is always evaluated, and the gates
of a baseline policy need a waiver.
"""

from collections.abc import Collection, Sequence
from typing import Final

from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.policy.document import Policy
from releases.policy.document.combine import is_baseline_name
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.manifest_gates import reads_manifest_diff
from releases.states import GateVerdict

EXEMPT_PREFIX: Final = "Not checked, because it already ran before the first import."


def exempt_imported_content(
    context: ChangeContext, policy: Policy, findings: Sequence[GateFinding], *, is_rollback: bool
) -> list[GateFinding]:
    """Turn the exempt findings into warnings."""
    change_request, steps = context.change_request, context.steps
    promotion_gates = policy.promotion_gate_names
    is_in_place = bool(change_request.imported) or is_rollback
    candidates = [
        finding
        for finding in findings
        if not finding.is_passing
        and not is_baseline_name(finding.gate)
        and (
            finding.has_no_report
            or finding.gate == KNOWN_AUTHORS_GATE
            or (is_in_place and finding.gate in promotion_gates)
        )
    ]
    if not candidates:
        return list(findings)
    kept = {step.to.digest for step in steps if is_rollback or not step.changes_content}
    exempt = kept and kept & context.past.imported_digests
    own = set((change_request.imported or {}).get("exempt", ()))
    accepted = exempt | own if policy.has_approval_rules else exempt  # someone must accept them

    diff_gates = {gate.name for gate in policy.gates if reads_manifest_diff(gate)}

    def is_exempt(finding: GateFinding) -> bool:
        if finding.gate in diff_gates:  # the same images can come with any later configuration
            return policy.has_approval_rules and all(step.to.digest in own for step in steps)
        if finding.item is not None:
            return finding.item.artifact_version.digest in accepted
        if finding.gate != KNOWN_AUTHORS_GATE:
            return all(step.to.digest in accepted for step in steps)
        others = [step for step in steps if step.to.authors or step.to.digest not in exempt | own]
        if len(others) == len(steps):
            return False
        return not context.people.get_authors_of(others).unknown

    unchanged = set() if is_in_place else kept
    return [
        _to_warning(finding, unchanged) if finding in candidates and is_exempt(finding) else finding
        for finding in findings
    ]


def _to_warning(finding: GateFinding, unchanged: Collection[str]) -> GateFinding:
    """An item that stays shows as not applicable. It keeps the verdict, which approvals cover."""
    stays = finding.item is not None and finding.item.artifact_version.digest in unchanged
    message = f"{EXEMPT_PREFIX} {finding.outcome.description}"
    return finding._replace(
        outcome=GateOutcome(GateVerdict.WARN, message, applicable=not stays)
    ).with_params(is_exempt=True)
