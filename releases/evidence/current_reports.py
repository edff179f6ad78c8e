"""The current reports of an item: the newest of each name, and all reports of a kind merged."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, Final

from django.db.models import Q
from django.utils import timezone

from common.db.compiled_query import compiled_query
from releases.evidence.report_names import find_missing_shards
from releases.gates import Gate, GateReport
from releases.models import ChangeRequest, Evidence, ReleaseItem, ReportNameSource, ReportRun
from releases.models.evidence import EvidenceQuerySet, is_about_content
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Parsed

MAX_LISTED_REPORTS: Final = 50
_WORST_FIRST: Final = (
    EvidenceOutcome.FAIL,
    EvidenceOutcome.ERROR,
    EvidenceOutcome.INCONCLUSIVE,
    EvidenceOutcome.PASS,
)


def get_effective_results(evidence: Evidence) -> Parsed:
    """Return a report's results, without the parts that were rerun later."""
    results = evidence.remainder or {
        "outcome": evidence.outcome,
        "facts": evidence.facts,
        "summary": evidence.summary,
    }
    outcome = EvidenceOutcome(results["outcome"])
    return Parsed(outcome, results["facts"], results["summary"], evidence.name)


@dataclass(frozen=True)
class CurrentReports:
    """The current reports of one kind for one item, oldest first.

    Attributes:
        ran: evidence ID → the cases that it ran, for kinds that need them.
    """

    rows: Sequence[Evidence] = ()
    ran: Mapping[int, bytes] = field(default_factory=dict)

    @cached_property
    def newest(self) -> Evidence | None:
        """The most recently added report."""
        return self.rows[-1] if self.rows else None

    @property
    def digests(self) -> list[str]:
        """The digests of the files, for the approval statement."""
        return [f"sha256:{row.sha256}" for row in self.rows]

    @cached_property
    def missing(self) -> Mapping[str, Sequence[int]]:
        """Check name → the numbers of its missing shards."""
        return find_missing_shards(
            row.name for row in self.rows if row.named_by == ReportNameSource.SENDER
        )

    @cached_property
    def gate_inputs(self) -> Sequence[GateReport]:
        is_only = len(self.rows) == 1 and not self.missing
        return [
            _build_gate_report(
                row, "" if is_only else get_report_label(row), self.ran.get(row.pk, b"")
            )
            for row in self.rows
        ]

    def get_expiry(self, gate: Gate) -> datetime | None:
        """Return when the first report expires or becomes too old for the gate."""
        ends = [row.valid_until for row in self.rows if row.valid_until]
        if gate.max_age_hours is not None:
            age = timedelta(hours=gate.max_age_hours)
            ends += [row.added_at + age for row in self.rows]
        return min(ends) if ends else None

    def summarize(self) -> list[dict[str, Any]]:
        """Return a summary of each report for the gate result, worst first; empty for a single report."""
        if len(self.rows) < 2:  # noqa: PLR2004 -- the gate's own evidence says it
            return []
        results = [(row, get_effective_results(row)) for row in self.rows]
        results.sort(key=lambda pair: _WORST_FIRST.index(pair[1].outcome))
        return [
            {
                "id": row.pk,
                "artifact_version": row.artifact_version_id,
                "name": get_report_label(row),
                **({"path": row.path} if len(_get_rerun_paths(row)) == 1 else {}),
                "outcome": str(report.outcome),
                "summary": report.summary,
            }
            for row, report in results[:MAX_LISTED_REPORTS]
        ]

    def summarize_vex(self) -> list[dict[str, Any]]:
        """Summarize VEX reports without their names and summaries, which may be personal data."""
        return [
            {
                "id": row.pk,
                "artifact_version": row.artifact_version_id,
                "name": get_evidence_kind(row.kind).title,
                "outcome": row.outcome,
                "summary": "",
            }
            for row in self.rows[:MAX_LISTED_REPORTS]
        ]


NO_REPORTS: Final = CurrentReports()


def get_report_label(evidence: Evidence) -> str:
    """Return the label that distinguishes the report from others of its kind."""
    return evidence.name or evidence.file_name or f"no. {evidence.pk}"


def group_by_version(rows: Iterable[Evidence]) -> dict[tuple[int | None, str], list[Evidence]]:
    """Group rows of ``with_labels()`` by (version, kind), under every label; a release's reports under None.

    Reports stored while each label had its own are not added to those of another label from that time:
    they are mostly runs of the same checks, and approvals were given without them.
    """
    rows = list(rows)
    separate = {(row.artifact_version_id, row.kind) for row in rows if not row.spans_labels}
    groups: dict[tuple[int | None, str], list[Evidence]] = defaultdict(list)
    for row in rows:
        for label in row.labels or [None]:  # type: ignore[attr-defined]  # annotated
            is_own = label == row.artifact_version_id
            if is_own or row.spans_labels or (label, row.kind) not in separate:
                groups[label, row.kind].append(row)
    return groups


def _get_current(kinds: Collection[str]) -> EvidenceQuerySet:
    return (
        Evidence.objects.current()
        .without_monitoring()
        .with_labels()
        .with_path()
        .filter(kind__in=kinds)
    )


@compiled_query()
def _load_for_release(
    releases: list[int], versions: list[int], kinds: list[str]
) -> EvidenceQuerySet:
    return _get_current(kinds).filter(Q(is_about_content(versions)) | Q(release__in=releases))


@compiled_query()
def _load_for_versions(versions: list[int], kinds: list[str]) -> EvidenceQuerySet:
    return _get_current(kinds).about_content(versions)


def load_current_reports(
    change_request: ChangeRequest, items: Sequence[ReleaseItem], kinds: Collection[str]
) -> Mapping[tuple[int, str], CurrentReports]:
    """Return (artifact version, kind) → the reports about the version and its releases; one query."""
    if not kinds:
        return {}
    versions = [item.artifact_version_id for item in items]
    releases = {change_request.release_id, *(item.source_id for item in items if item.source_id)}
    groups = group_by_version(_load_for_release(list(releases), versions, list(kinds)))
    ran = _load_runs(row for rows in groups.values() for row in rows)
    return {
        (item.artifact_version_id, kind): CurrentReports(
            [
                *(row for row in groups[None, kind] if item.is_covered_by(row.release_id)),
                *groups[item.artifact_version_id, kind],
            ],
            ran,
        )
        for item in items
        for kind in kinds
    }


def build_current_reports(
    groups: Mapping[tuple[int, str], Sequence[Sequence[Evidence]]],
) -> dict[tuple[int, str], list[CurrentReports]]:
    """Prepare each group of rows for gates; at most one query."""
    ran = _load_runs(row for of_key in groups.values() for rows in of_key for row in rows)
    return {key: [CurrentReports(rows, ran) for rows in of_key] for key, of_key in groups.items()}


def _load_runs(rows: Iterable[Evidence]) -> Mapping[int, bytes]:
    """Return the cases that each report ran, for kinds that need them for merging; at most one query."""
    ids = {row.pk for row in rows if get_evidence_kind(row.kind).reads_runs}
    runs = ReportRun.objects.filter(evidence__in=ids) if len(ids) > 1 else ()
    return {run.evidence_id: bytes(run.ran) for run in runs}


def merge_reports(rows: Sequence[Evidence]) -> Sequence[Parsed]:
    ran = _load_runs(rows)
    results = [replace(get_effective_results(row), ran=ran.get(row.pk, b"")) for row in rows]
    return get_evidence_kind(rows[0].kind).together(results) if len(results) > 1 else results


def get_merged_reports(
    versions: Collection[int], kinds: Collection[str]
) -> Mapping[tuple[int, str], Parsed]:
    """Return (artifact version, kind) → its merged reports; one query.

    If reports have different values for the same fact, the newest wins. Expired VEX reports are
    ignored.
    """
    now = timezone.now()
    results: dict[tuple[int, str], list[Parsed]] = defaultdict(list)
    groups = group_by_version(_load_for_versions(list(versions), list(kinds)))
    for (version, kind), rows in groups.items():
        for row in rows:
            is_expired = row.valid_until is not None and row.valid_until <= now
            is_ignored = is_expired and get_evidence_kind(kind).excuses_others
            if version and version in versions and not is_ignored:
                results[version, kind].append(get_effective_results(row))
    return {
        (version, kind): get_evidence_kind(kind).together(reports)[-1]
        for (version, kind), reports in results.items()
    }


def is_about_earlier_build(report: Evidence) -> bool:
    """Return whether ``earlier_builds`` loaded the report for a rebuild."""
    return "is_earlier_build" in vars(report)


def _build_gate_report(row: Evidence, name: str, ran: bytes) -> GateReport:
    results = get_effective_results(row)
    return GateReport(
        kind=row.kind,
        outcome=results.outcome,
        facts=results.facts,
        added_at=row.added_at,
        valid_until=row.valid_until,
        summary=results.summary,
        name=name,
        signed_by=row.signatures,
        ran=ran,
        id=row.pk,
        paths=_get_rerun_paths(row),
        is_earlier_build=is_about_earlier_build(row),
    )


def _get_rerun_paths(row: Evidence) -> Sequence[str]:
    # Evaluations of the past do not load the path, and show no next step.
    return row.paths if vars(row).get("path") and row.named_by == ReportNameSource.REPORT else ()
