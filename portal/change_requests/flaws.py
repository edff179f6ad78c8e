"""Compare a release's vulnerabilities with those of the deployed versions.

Only finished scans of the same kind are compared. A missing or unfinished scan never counts as zero
vulnerabilities. Long reports list only their most severe findings.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import quote

from catalog.zones import in_words
from portal.change_requests.story import Story
from releases.duties.manual_evidence import IGNORED_VEX
from releases.findings import gate_item
from releases.gates.excusing import excuse_for
from releases.gates.gate import Gate
from releases.models import ReleaseItem
from releases.outcomes import EvidenceOutcome
from releases.parsers.kind import Flaw, Kind, as_list, as_mapping
from releases.parsers.known import kinds_naming_flaws
from releases.parsers.port import Facts, Parsed
from releases.parsers.severity import SEVERITIES

_ORDER: Final = {name: rank for rank, name in enumerate(SEVERITIES)}
_LAST: Final = len(_ORDER)
_PUBLIC: Final = re.compile(r"(?:CVE|GHSA|GO|PYSEC|RUSTSEC|OSV)-[0-9A-Za-z-]+")
_TONES: Final = {"critical": "bad", "high": "bad", "medium": "warn", "low": "neutral"}
_FINISHED: Final = frozenset({EvidenceOutcome.PASS, EvidenceOutcome.FAIL})


@dataclass(frozen=True)
class FlawRow:
    """A row in the vulnerability list."""

    flaw: Flaw
    artifact: str
    excuse: str = ""
    """Who suppressed or waived the vulnerability, and why."""

    @property
    def tone(self) -> str:
        """The badge color for the severity; ``unknown`` if the finding is unrated."""
        return _TONES.get(self.flaw.severity, "unknown")

    @property
    def url(self) -> str:
        """The OSV page, for public advisories."""
        is_public = _PUBLIC.fullmatch(self.flaw.id)
        return f"https://osv.dev/vulnerability/{quote(self.flaw.id)}" if is_public else ""


@dataclass
class Flaws:
    """The release's vulnerabilities compared with those of the deployed versions.

    Attributes:
        new: Findings only in the release, most severe first and suppressed ones last. Contains
            all findings if there is no scan to compare with.
        existing_count: The number of findings in both.
        fixed_count: The number of findings only in the deployed versions.
        has_comparison: Whether any scans were compared.
        unscanned: Artifacts, with the scan kind, that lack a scan the deployed version has.
        without_baseline: Artifacts whose deployed version has no comparable scan.
        is_truncated: Whether a report was too long to compare in full.
    """

    new: list[FlawRow] = field(default_factory=list)
    stay: int = 0
    gone: int = 0
    has_before: bool = False
    unscanned: list[str] = field(default_factory=list)
    alone: list[str] = field(default_factory=list)
    is_cut: bool = False

    @property
    def is_worth_showing(self) -> bool:
        """Whether there are any scan results to show."""
        return bool(self.new or self.has_before or self.unscanned)

    @property
    def counting(self) -> list[FlawRow]:
        """The new vulnerabilities that are not suppressed."""
        return [row for row in self.new if not row.excuse]

    @property
    def excused(self) -> Mapping[str, list[FlawRow]]:
        """The suppressed vulnerabilities, grouped by justification."""
        groups = defaultdict(list)
        for row in self.new:
            groups[row.excuse].append(row)
        return {suppression: rows for suppression, rows in groups.items() if suppression}


def flaws_of(detail: Story) -> Flaws:
    """Compare the scans of all artifacts in the release, without additional queries."""
    summary = Flaws()
    for item in detail.items:
        version = item.artifact_version
        name = version.artifact.name
        running = detail.now.by_artifact.get(name)
        for kind in kinds_naming_flaws():
            release_report = _finished(detail, version.pk, kind)
            deployed_report = _finished(detail, running.version_id, kind) if running else None
            if release_report is None:
                _note(summary.unscanned, f"{name} ({kind.title})", deployed_report is not None)
            elif deployed_report is None:
                _note(summary.alone, name, running is not None)
                summary.new += _rows(
                    detail, item, kind, release_report, kind.flaws(release_report.facts)
                )
            else:
                new = _compare(summary, kind, release_report, deployed_report)
                summary.new += _rows(detail, item, kind, release_report, new)
    summary.new.sort(key=lambda row: (bool(row.excuse), _rank(row.flaw)))
    return summary


def _rows(
    detail: Story, item: ReleaseItem, kind: Kind, report: Parsed, vulnerabilities: Sequence[Flaw]
) -> list[FlawRow]:
    """Build the rows, with the suppressions that the policy's gates accept."""
    name, suppressions = item.artifact_version.artifact.name, _excuses(detail, item, kind, report)
    waived = _waived(detail, item, kind)
    return [
        FlawRow(vulnerability, name, suppressions.get(vulnerability, waived))
        for vulnerability in vulnerabilities
    ]


def _excuses(detail: Story, item: ReleaseItem, kind: Kind, report: Parsed) -> Mapping[Flaw, str]:
    """Describe the VEX suppression of each vulnerability, if a gate accepts VEX."""
    vex_kinds = {gate.excused_by for gate in _gates(detail, kind) if gate.excused_by}
    statements = [
        as_mapping(statement)
        for vex_kind in vex_kinds
        if (vex_report := detail.reports.get((item.artifact_version_id, vex_kind)))
        for statement in as_list(vex_report.facts["excuses"])
    ]
    messages = (result.detail for result in detail.gates if result.item_id == item.pk)
    if not statements or any(IGNORED_VEX in message for message in messages):
        return {}
    subject, findings = gate_item(item), map(as_mapping, as_list(report.facts["findings"]))
    suppressions = (
        (vulnerability, excuse_for(finding, statements, subject))
        for vulnerability, finding in zip(kind.flaws(report.facts), findings, strict=True)
    )
    return {
        vulnerability: _in_words(suppression)
        for vulnerability, suppression in suppressions
        if suppression
    }


def _in_words(suppression: Facts) -> str:
    reason = str(suppression.get("justification") or suppression["status"]).replace("_", " ")
    return f"Suppressed by {suppression.get('author') or 'a VEX document without an author'}: {reason}."


def _waived(detail: Story, item: ReleaseItem, kind: Kind) -> str:
    """Describe the waivers of the gates that check this kind of report."""
    names = {gate.name for gate in _gates(detail, kind)}
    waivers = (
        gate.waiver for gate in detail.gates if gate.name in names and gate.item_id == item.pk
    )
    return " ".join(
        f"Waived by {waiver.waived_by.display_name} until {in_words(waiver.expires_at)}: {waiver.reason}"
        for waiver in waivers
        if waiver
    )


def _gates(detail: Story, kind: Kind) -> list[Gate]:
    gates = detail.policy.gates if detail.policy else ()
    return [gate for gate in gates if gate.evidence == kind.kind]


def _compare(
    summary: Flaws, kind: Kind, release_report: Parsed, deployed_report: Parsed
) -> list[Flaw]:
    """Count existing and fixed vulnerabilities, and return the new ones."""
    new = []
    current, previous = kind.flaws(release_report.facts), kind.flaws(deployed_report.facts)
    floor = min(
        _listed_down_to(release_report, current), _listed_down_to(deployed_report, previous)
    )
    unmatched = Counter(
        _place(vulnerability) for vulnerability in previous if _rank(vulnerability) < floor
    )
    for vulnerability in current:
        if _rank(vulnerability) >= floor:
            continue
        if unmatched[_place(vulnerability)] > 0:
            unmatched[_place(vulnerability)] -= 1
            summary.stay += 1
        else:
            new.append(vulnerability)
    summary.gone += sum(unmatched.values())
    summary.has_before = True
    summary.is_cut |= floor <= _LAST
    return new


def _listed_down_to(report: Parsed, vulnerabilities: Sequence[Flaw]) -> int:
    """Return the first severity rank that may be incomplete, or one past the last if none is."""
    total = report.facts.get("total")
    is_truncated = isinstance(total, int) and total > len(vulnerabilities) and vulnerabilities
    return _rank(vulnerabilities[-1]) if is_truncated else _LAST + 1


def _finished(detail: Story, version: int, kind: Kind) -> Parsed | None:
    report = detail.reports.get((version, kind.kind))
    if report is None or report.outcome not in _FINISHED or "findings" not in report.facts:
        return None
    return report


def _note(names: list[str], name: str, condition: bool) -> None:  # noqa: FBT001 -- private helper
    if condition and name not in names:
        names.append(name)


def _rank(vulnerability: Flaw) -> int:
    return _ORDER.get(vulnerability.severity, _LAST)


def _place(vulnerability: Flaw) -> tuple[str, str]:
    """Return the ID and location, without the line number, which shifts between versions."""
    file, _, line = vulnerability.where.rpartition(":")
    return vulnerability.id, file if line.isdecimal() else vulnerability.where
