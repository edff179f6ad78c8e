"""On a rollback, vulnerabilities that already run in the environment warn instead of blocking.

Blocking would not remove them. A manual scan is a claim, so only scans from CI show what runs.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from releases.context.change import ChangeContext
from releases.context.gate_inputs import SCAN_KIND, SCANNER_KINDS, Vulnerabilities
from releases.gates import GateOutcome, GateReport
from releases.gates.vex import remove_findings
from releases.models import Evidence
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict
from report_formats.inventory import VULNERABILITY_ID
from report_formats.kind import as_list, as_mapping
from report_formats.port import Facts


def find_running_vulnerabilities(context: ChangeContext) -> Mapping[int, Vulnerabilities]:
    """Return artifact ID → the vulnerabilities of its deployed version."""
    artifacts = {row.version.pk: row.version.artifact_id for row in context.deployed}
    scans = context.gates.deployed_scans
    manual, unchanged = context.people.get_uploaders(scans), {row.pk for row in context.versions}
    found: dict[int, set[tuple[str, str]]] = defaultdict(set)
    for scan in scans:
        if scan.pk not in manual or scan.artifact_version_id in unchanged:
            findings = map(as_mapping, as_list(scan.facts.get("findings")))
            found[artifacts[scan.artifact_version_id or 0]].update(map(_identify, findings))
    return found


def find_requested_vulnerabilities(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Mapping[int, Vulnerabilities]:
    """Return artifact ID → every vulnerability of a package in the scans that these gates read."""
    reports = {row for gate in gates for row in gate.reports.rows}
    found = {_identify(row) for report in reports for row in _list_vulnerabilities(report)}
    return {version.artifact_id: found for version in context.versions}


def is_vulnerability_scan(report: Evidence) -> bool:
    """A SARIF report is one if it lists a vulnerability."""
    return report.kind == SCAN_KIND or bool(_list_vulnerabilities(report))


def _list_vulnerabilities(report: Evidence) -> list[Facts]:
    """SARIF has no packages, so only the ID tells a vulnerability from a secret or a linter's rule."""
    if report.kind not in SCANNER_KINDS:
        return []
    findings = map(as_mapping, as_list(report.facts.get("findings")))
    if report.kind == SCAN_KIND:
        return [row for row in findings if row.get("package")]
    return [row for row in findings if VULNERABILITY_ID.search(str(row.get("id")))]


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
