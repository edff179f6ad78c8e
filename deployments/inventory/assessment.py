"""Merge an artifact's scan findings with the feeds' matches, and apply the exceptions to both."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from deployments.inventory.acceptances import FindingIndex
from deployments.inventory.feed_matches import FeedMatch
from deployments.inventory.findings import IndexedFinding, apply_statements, waiver_covers
from deployments.inventory.running import RunningArtifact
from models_registry.models import Finding
from releases.models import Package, Waiver
from report_formats.port import Facts


class Assessment(NamedTuple):
    """A finding or match with its exceptions."""

    finding: IndexedFinding
    statements: Sequence[Facts]
    suppressed_by: str
    """``vex``, ``scanner`` or empty."""
    waivers: Sequence[Waiver]
    """Including those that have ended."""
    acceptance: Finding | None

    @property
    def is_waived(self) -> bool:
        return any(waiver.is_standing for waiver in self.waivers)

    @property
    def is_exposed(self) -> bool:
        """Whether it is critical, and neither suppressed, waived nor accepted."""
        finding = self.finding
        is_noise = finding.is_from_feed and finding.match and not finding.match.may_alert
        return finding.severity == "critical" and not (
            is_noise or self.suppressed_by or self.is_waived or self.acceptance
        )


@dataclass(frozen=True)
class Assessor:
    """Everything that is known about the vulnerabilities of some artifacts. Runs no queries."""

    findings: Mapping[int, Sequence[IndexedFinding]]
    matches: Mapping[int, Sequence[FeedMatch]]
    statements: Mapping[RunningArtifact, Sequence[Facts]]
    waivers: Mapping[int, Sequence[Waiver]]
    acceptances: FindingIndex

    def get_matches(self, item: RunningArtifact) -> list[FeedMatch]:
        """Return the artifact's matches of any status."""
        return [match for report in item.reports for match in self.matches.get(report.id, ())]

    def assess(self, item: RunningArtifact) -> Iterator[Assessment]:
        """Yield the scans' findings, then the matches. The same vulnerability has one name in both."""
        statements, location = self.statements.get(item, ()), item.location
        for finding, scanned in self._merge(item):
            applicable, has_vex = apply_statements(finding, statements, item)
            waivers = [
                waiver
                for waiver in self.waivers.get(location.id, ())
                if any(waiver_covers(waiver, row, item) for row in scanned)
            ]
            yield Assessment(
                finding,
                applicable,
                "vex" if has_vex else "scanner" if finding.is_ignored else "",
                waivers,
                self.acceptances.find_acceptance(location.project_id, finding.match)
                if finding.match
                else None,
            )

    def _merge(
        self, item: RunningArtifact
    ) -> Iterator[tuple[IndexedFinding, Sequence[IndexedFinding]]]:
        """Yield each finding with the scans' findings through which a waiver can cover it."""
        matched = [
            IndexedFinding.from_match(row) for row in self.get_matches(item) if row.is_affected
        ]
        positions, scanned = defaultdict(set), defaultdict(list)
        for position, row in enumerate(matched):
            for identifier in row.identifiers:
                positions[identifier].add(position)
        for finding in (row for report in item.reports for row in self.findings.get(report.id, ())):
            candidates = {
                index for name in finding.identifiers for index in positions.get(name, ())
            }
            same = [index for index in sorted(candidates) if _is_same(finding, matched[index])]
            if not same:
                yield finding, [finding]
            for index in same:
                row = matched[index] = _add_aliases(matched[index], finding)
                scanned[index].append(finding)
                merged = finding._replace(
                    name=row.name, identifiers=row.identifiers, match=row.match
                )
                yield merged, [finding]
        yield from ((row, scanned[index]) for index, row in enumerate(matched))


def _is_same(scanned: IndexedFinding, matched: IndexedFinding) -> bool:
    """An advisory that bundles several CVEs does not make them the same."""
    if scanned.name != matched.name and _is_cve(scanned.name) and _is_cve(matched.name):
        return False
    return scanned.package_id == matched.package_id or (
        Package.build_short_key(scanned.reported_name)
        == Package.build_short_key(matched.reported_name)
        and scanned.version == matched.version
    )


def _add_aliases(matched: IndexedFinding, scanned: IndexedFinding) -> IndexedFinding:
    name = scanned.name if _is_cve(scanned.name) else matched.name
    aliases = (alias for alias in scanned.identifiers if not _is_cve(alias))
    return matched._replace(name=name, identifiers=sorted({name, *matched.identifiers, *aliases}))


def _is_cve(identifier: str) -> bool:
    return identifier.startswith("CVE-")
