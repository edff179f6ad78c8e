"""Manual reports that a rollback does not depend on, and that therefore add no step to it."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from datetime import datetime

from releases.context.change import ChangeContext
from releases.rules.gates.gate_finding import GateFinding


def find_redundant_reports(
    context: ChangeContext,
    evaluate_in_past: Callable[[datetime], Sequence[GateFinding]],
) -> set[int]:
    """Return the IDs of the manual reports that can hide nothing. They can still fail a gate.

    The gates that read their kind passed on reports from CI when the content was deployed, and since
    then only one person has added reports of that kind, without replacing any of them.
    """
    uploaders = context.gates.inputs.uploaders
    if not uploaders or not context.restored or not (deployed_at := context.restored.deployed_at):
        return set()
    by_kind = context.gates.reports_since_restored
    passed = defaultdict(list)
    for finding in evaluate_in_past(deployed_at) if by_kind else ():
        is_from_ci = not any(report.is_manual for report in finding.sources)
        passed[finding.gate].append(finding.is_passing and is_from_ci)
    redundant: set[int] = set()
    for kind, ids in by_kind.items():
        gates = [
            gate for gate in context.gates.definitions if kind in {gate.evidence, gate.excused_by}
        ]
        if (
            ids <= uploaders.keys()
            and len({uploaders[pk] for pk in ids}) == 1
            and all(gate.evidence == kind and all(passed.get(gate.name, [False])) for gate in gates)
        ):
            redundant |= ids
    return redundant
