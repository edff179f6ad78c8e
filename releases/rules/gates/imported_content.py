"""How gates apply to content that already ran when an environment's live state was first imported.

Such content usually has no reports and no recorded authors. Where there is nothing to evaluate, a gate
warns instead of blocking, and the approvers of the import accept that. The exemption continues while the
content stays deployed, and for a rollback to it. A report that exists is always evaluated, and the gates
of a baseline policy need a waiver.
"""

from collections.abc import Collection, Sequence
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from releases.context.change import ChangeContext
from releases.gates import GateOutcome
from releases.policy.document import Policy
from releases.policy.document.combine import is_baseline_name
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.manifest_gates import reads_manifest_diff
from releases.states import GateVerdict

EXEMPT_PREFIX: Final = "Not checked, because it already ran before the first import."


class _ExemptDigests(NamedTuple):
    """The content that ran before the first import.

    Attributes:
        earlier: what an earlier import brought in, and this request keeps or restores.
        own: what this request imports.
        accepted: those that need no report. Only an approver can accept ``own``.
    """

    earlier: AbstractSet[str]
    own: AbstractSet[str]
    accepted: AbstractSet[str]


def exempt_imported_content(
    context: ChangeContext, policy: Policy, findings: Sequence[GateFinding], *, is_rollback: bool
) -> list[GateFinding]:
    """Turn the exempt findings into warnings."""
    is_in_place = bool(context.change_request.imported) or is_rollback
    candidates = [row for row in findings if _may_be_exempt(row, policy, is_in_place=is_in_place)]
    if not candidates:
        return list(findings)

    kept = {step.to.digest for step in context.steps if is_rollback or not step.changes_content}
    digests = _find_exempt_digests(context, policy, kept)
    unchanged = set() if is_in_place else kept
    results = []
    for finding in findings:
        if finding in candidates and _is_exempt(context, policy, finding, digests):
            results.append(_to_warning(finding, unchanged))
        else:
            results.append(finding)
    return results


def _may_be_exempt(finding: GateFinding, policy: Policy, *, is_in_place: bool) -> bool:
    if finding.is_passing or is_baseline_name(finding.gate):
        return False
    if finding.has_no_report or finding.gate == KNOWN_AUTHORS_GATE:
        return True
    return is_in_place and finding.gate in policy.promotion_gate_names


def _find_exempt_digests(context: ChangeContext, policy: Policy, kept: set[str]) -> _ExemptDigests:
    earlier = kept & context.past.imported_digests if kept else set()
    imported = context.change_request.imported or {}
    own = set(imported.get("exempt", ()))
    if policy.has_approval_rules:
        return _ExemptDigests(earlier, own, accepted=earlier | own)
    return _ExemptDigests(earlier, own, accepted=earlier)


def _is_exempt(
    context: ChangeContext, policy: Policy, finding: GateFinding, digests: _ExemptDigests
) -> bool:
    released = {step.to.digest for step in context.steps}
    if any(gate.name == finding.gate and reads_manifest_diff(gate) for gate in policy.gates):
        # The same images can come with any later configuration.
        return policy.has_approval_rules and released <= digests.own
    if finding.item is not None:
        return finding.item.artifact_version.digest in digests.accepted
    if finding.gate == KNOWN_AUTHORS_GATE:
        return _knows_other_authors(context, digests.earlier | digests.own)
    return released <= digests.accepted


def _knows_other_authors(context: ChangeContext, exempt: AbstractSet[str]) -> bool:
    """Return whether only exempt versions that list no author have an unknown one."""
    others = [step for step in context.steps if step.to.authors or step.to.digest not in exempt]
    if len(others) == len(context.steps):
        return False
    return not context.people.get_authors_of(others).unknown


def _to_warning(finding: GateFinding, unchanged: Collection[str]) -> GateFinding:
    """An item that stays shows as not applicable. It keeps the verdict, which approvals cover."""
    stays = finding.item is not None and finding.item.artifact_version.digest in unchanged
    message = f"{EXEMPT_PREFIX} {finding.outcome.description}"
    return finding._replace(
        outcome=GateOutcome(GateVerdict.WARN, message, applicable=not stays)
    ).with_params(is_exempt=True)
