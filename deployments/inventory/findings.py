"""Indexed findings, and the VEX statements and waivers that apply to them."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final, NamedTuple, Self

from django.db.models import Exists, OuterRef, Q, QuerySet
from django.utils import timezone

from common.db.arrays import format_ids
from common.db.compiled_query import compiled_query
from common.db.raw_sql import fetch_rows
from deployments.inventory.feed_matches import FeedMatch
from deployments.inventory.running import RunningArtifact
from releases.gates.gate import GateItem
from releases.gates.vex import find_applicable_statements, find_suppressing_statement
from releases.gates.violations import UNLISTED_FINDINGS_MARKER
from releases.models import Evidence, GateResult, Waiver
from report_formats.facts.severity import SEVERITIES
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import UNKNOWN_SEVERITY

SEVERITY_ORDER: Final = (*SEVERITIES, UNKNOWN_SEVERITY)

_FINDINGS_SQL: Final = """
SELECT f.evidence_id, f.package_id, f.version, v.name, v.reported_id, v.identifiers, f.severity,
    f.reported_name, f.purl, f.fixed_in, f.is_exploited, f.is_ignored
FROM releases_reportfinding f JOIN releases_vulnerability v ON v.id = f.vulnerability_id
WHERE {condition} ORDER BY v.name, f.id
"""


class IndexedFinding(NamedTuple):
    """A ``ReportFinding`` with its vulnerability, or a match of the feeds in the same form."""

    report_id: int
    package_id: int
    version: str
    name: str
    reported_id: str
    identifiers: list[str]
    severity: str
    reported_name: str
    purl: str
    fixed_in: str
    is_exploited: bool
    is_ignored: bool
    match: FeedMatch | None = None
    """The feeds' match for the same vulnerability and package."""
    is_from_feed: bool = False

    @classmethod
    def from_match(cls, match: FeedMatch) -> Self:
        return cls(
            report_id=match.report_id,
            package_id=match.package_id,
            version=match.version,
            name=match.name,
            reported_id=match.advisory,
            identifiers=match.identifiers,
            severity=match.severity,
            reported_name=match.package,
            purl="",
            fixed_in=match.fixed_in,
            is_exploited=match.is_exploited,
            is_ignored=False,
            match=match,
            is_from_feed=True,
        )


def load_findings(
    running: Iterable[RunningArtifact], **filters: Iterable[int]
) -> Mapping[int, Sequence[IndexedFinding]]:
    """Return the findings of the artifacts' reports, by report. Runs one query.

    Args:
        filters: the values of ``package_id`` or ``vulnerability_id`` to select.
    """
    filters["evidence_id"] = (report.id for item in running for report in item.reports)
    condition = " AND ".join(f"f.{column} = ANY (%s::bigint[])" for column in filters)
    sql, findings = _FINDINGS_SQL.format(condition=condition), defaultdict(list)
    for row in fetch_rows(sql, list(map(format_ids, filters.values())), binary=True):
        findings[row[0]].append(IndexedFinding(*row))
    return findings


def load_statements(running: Sequence[RunningArtifact]) -> Mapping[RunningArtifact, list[Facts]]:
    """Return the statements of each artifact's valid VEX reports. Runs at most one query."""
    reports = {
        item: ids
        for item in running
        if (ids := [report.id for report in item.reports if report.kind == "vex"])
    }
    if not reports:
        return {}
    valid = Evidence.objects.valid().filter(
        pk__in={pk for ids in reports.values() for pk in ids}, outcome=EvidenceOutcome.PASS
    )
    statements = dict(valid.values_list("pk", "facts__excuses"))
    return {
        item: [statement for pk in ids for statement in statements.get(pk, ())]
        for item, ids in reports.items()
    }


def apply_statements(
    finding: IndexedFinding, statements: Sequence[Facts], item: RunningArtifact
) -> tuple[list[Facts], bool]:
    """Return the statements about a finding, and whether they suppress it under the rules of gates."""
    if not statements:
        return [], False
    facts: Facts = {
        "id": finding.reported_id,
        "aliases": list(finding.identifiers),
        "purl": finding.purl,
    }
    subject = GateItem(item.artifact, "", item.version, item.digest)
    is_package = finding.match.has_package_url if finding.match and finding.is_from_feed else None
    applicable = find_applicable_statements(facts, statements, subject, is_package)
    return applicable, find_suppressing_statement(
        facts, applicable, subject, is_package
    ) is not None


def is_suppressed_by_vex(
    identifiers: Sequence[str],
    statements: Sequence[Facts],
    item: RunningArtifact,
    is_package: Callable[[str], bool],
) -> bool:
    """Return whether a statement covers a vulnerability that no report or advisory lists."""
    facts: Facts = {"id": identifiers[0], "aliases": list(identifiers), "purl": ""}
    subject = GateItem(item.artifact, "", item.version, item.digest)
    applicable = find_applicable_statements(facts, statements, subject, is_package)
    return find_suppressing_statement(facts, applicable, subject, is_package) is not None


def load_waivers(running: Sequence[RunningArtifact]) -> Mapping[int, Sequence[Waiver]]:
    """Return the waivers of scan gates that may concern the artifacts, by environment. One query."""
    numbers = [item.number for item in running if item.number]
    versions = [item.version_id for item in running if item.version_id]
    waivers = defaultdict(list)
    for waiver in _load_waivers(numbers, versions):
        waivers[waiver.environment_id].append(waiver)
    return waivers


@compiled_query("waived_by")
def _load_waivers(numbers: list[int], versions: list[int]) -> QuerySet[Waiver]:
    reads_scan = GateResult.objects.filter(
        change_request=OuterRef("change_request"),
        name=OuterRef("gate"),
        evidence__kind__in=("vulnerabilities", "sarif"),
    )
    is_candidate = Q(change_request__in=numbers) | Q(artifact_version__in=versions)
    return Waiver.objects.filter(is_candidate, Exists(reads_scan), needs_confirmation=False)


def waiver_covers(waiver: Waiver, finding: IndexedFinding, item: RunningArtifact) -> bool:
    """Return whether the waiver was granted for this artifact and its author saw the finding."""
    if waiver.artifact_version_id is None:
        applies = waiver.change_request_id == item.number
    else:
        applies = waiver.artifact_version_id == item.version_id
    if not applies:
        return False
    accepted = None if waiver.scope is None else waiver.scope.get(str(item.version_id), {})
    report = next(report for report in item.reports if report.id == finding.report_id)
    # A waiver that does not name every finding covers the reports that existed when it was granted.
    is_unitemized = accepted is None or UNLISTED_FINDINGS_MARKER in accepted
    if is_unitemized and report.added_at <= waiver.waived_at:
        return True
    # Waivers name SARIF findings by their file instead of their package.
    place = "" if report.kind == "sarif" else f"{finding.reported_name} ("
    return any(name.startswith(f"{finding.reported_id} in {place}") for name in accepted or ())


def get_waiver_state(waiver: Waiver) -> str:
    """Return ``active``, ``expired`` or ``revoked``."""
    if waiver.ended_at:
        return "revoked"
    return "active" if waiver.expires_at > timezone.now() else "expired"
