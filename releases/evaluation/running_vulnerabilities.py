"""On a rollback, vulnerabilities that already run in the environment warn instead of blocking.

Blocking would not remove them. A manual scan is a claim, so only scans from CI show what runs.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Final

from releases.approvals.duties.manual_evidence import find_manual_uploaders
from releases.contents.deployed_versions import present_in
from releases.evaluation.gate_finding import GateFinding
from releases.gates import GateOutcome, GateReport
from releases.gates.vex import remove_findings
from releases.models import Evidence, ReleaseItem
from releases.states import GateVerdict
from report_formats.kind import as_list, as_mapping
from report_formats.port import Facts

SCAN_KIND: Final = "vulnerabilities"
Vulnerabilities = AbstractSet[tuple[str, str]]
"""Each one's ID and package."""


def load_running_vulnerabilities(
    environment_id: int, items: Sequence[ReleaseItem]
) -> Mapping[int, Vulnerabilities]:
    """Return artifact ID → the vulnerabilities of its deployed version."""
    present = present_in([environment_id], [item.artifact_version.artifact_id for item in items])
    artifacts = {row.version.pk: row.version.artifact_id for row in present if row.is_certain}
    scans = list(
        Evidence.objects.filter(artifact_version__in=artifacts, kind=SCAN_KIND, replaced_by=None)
    )
    manual, unchanged = find_manual_uploaders(scans), {item.artifact_version_id for item in items}
    found: dict[int, set[tuple[str, str]]] = defaultdict(set)
    for scan in scans:
        if scan.pk not in manual or scan.artifact_version_id in unchanged:
            findings = map(as_mapping, as_list(scan.facts.get("findings")))
            found[artifacts[scan.artifact_version_id or 0]].update(map(_identify, findings))
    return found


def ignore_vulnerabilities(report: GateReport, running: Vulnerabilities) -> GateReport:
    findings = map(as_mapping, as_list(report.facts.get("findings")))
    return remove_findings(
        report, [row for row in findings if row.get("id") and _identify(row) in running]
    )


def downgrade_running_to_warning(actual: GateFinding, ignoring_running: GateFinding) -> GateFinding:
    """Mark a gate that blocks only because of those vulnerabilities."""
    if actual.is_passing or not ignoring_running.is_passing:
        return actual
    message = (
        f"{actual.outcome.description} Vulnerabilities that already run do not block a rollback."
    )
    return actual._replace(unless_waived=GateOutcome(GateVerdict.WARN, message))


def _identify(finding: Facts) -> tuple[str, str]:
    return str(finding.get("id")), str(finding.get("package"))
