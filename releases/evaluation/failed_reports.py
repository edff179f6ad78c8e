"""The failed reports about a release's content, whether or not a gate reads them."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import Q

from catalog.artifacts.identity import find_same_content, shares_digest
from catalog.models import ArtifactVersion
from releases.contents.same_releases import find_same_releases
from releases.contents.version_changes import VersionChange
from releases.evaluation.gate_finding import GateFinding
from releases.evidence.current_reports import get_effective_results
from releases.evidence.related_reports import exclude_rerun_reports
from releases.models import Evidence
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome

_FAILED: Final = (EvidenceOutcome.FAIL, EvidenceOutcome.ERROR)


@dataclass(frozen=True)
class FailedReport:
    """A failure that no rerun has ended.

    Attributes:
        version: the item with the report's content; None for a report about the release.
        is_changed: false if the item is deployed already and only accompanies the change.
        gates: the results of the gates that read it.
        is_overridden: whether a person's upload replaced it.
    """

    report: Evidence
    version: ArtifactVersion | None
    is_changed: bool
    gates: Sequence[GateFinding]
    is_overridden: bool

    @property
    def is_own(self) -> bool:
        """Whether it is a current report of the item itself."""
        return not self.is_overridden and self.report.about == self.version

    @property
    def title(self) -> str:
        """A name without any text from the report, for approval statements."""
        subject = self.report.artifact_version or f"release {self.report.release}"
        if self.version and self.version != subject:
            subject = f"{subject} (the same content as {self.version})"
        return f"The {get_evidence_kind(self.report.kind).report} for {subject}"

    @property
    def message(self) -> str:
        if self.is_overridden:
            return f"{self.title} failed, and a manual upload replaced it: {self.report.summary}"
        kind, results = get_evidence_kind(self.report.kind), get_effective_results(self.report)
        failures = (
            kind.describe_failure(results.facts, "failed") if results.facts.get("failed") else ""
        )
        unread = "" if self.gates else ", and no gate reads it"
        return f"{self.title} failed{unread}: {(failures or results.summary).rstrip('.')}."


def find_failed_reports(
    steps: Sequence[VersionChange], gates: Sequence[GateFinding]
) -> Iterator[FailedReport]:
    """Yield the failures under any label, name or kind of the content; two queries if there are none."""
    versions = [step.to for step in steps]
    same = find_same_content(versions)
    content = {
        row: {other.pk for other in (row, *same[row.pk]) if shares_digest(row, other)}
        for row in versions
    }
    reports = Evidence.objects.without_monitoring().filter(
        Q(artifact_version__in=set().union(*content.values()))
        | Q(release__in=[row.pk for row in find_same_releases(versions)])
    )
    kinds = reports.filter(outcome__in=_FAILED).values("kind")
    rows = reports.filter(kind__in=kinds).order_by("pk")
    rows = rows.select_related("run", "added_by", "release__project", "artifact_version__artifact")
    changed = [step.to for step in steps if step.changes_content] or versions
    for version in (*versions, None):
        ids = content[version] if version else {None}
        for report, is_overridden in _find_failures(
            [row for row in rows if row.artifact_version_id in ids]
        ):
            readers = [row for row in gates if report in (*row.sources, *row.reports.rows)]
            is_changed = version is None or version in changed
            yield FailedReport(report, version, is_changed, readers, is_overridden)


def _find_failures(reports: Sequence[Evidence]) -> Iterator[tuple[Evidence, bool]]:
    """Yield each failure, and whether it was overridden. Only CI or its own uploader can end one."""
    by_id = {row.pk: row for row in reports}
    current = [row for row in reports if row.replaced_by_id is None]
    for row in exclude_rerun_reports(current, []):
        if get_effective_results(row).outcome in _FAILED:
            yield row, False
        elif row.outcome in _FAILED and any(_overrides(other, row) for other in current):
            yield row, True
    for row in reports:
        if row.replaced_by_id and get_effective_results(row).outcome in _FAILED:
            last = row
            while (later := by_id.get(last.replaced_by_id or 0)) and _overrides(later, row):
                last = later
            if last.replaced_by_id is None:
                yield row, True


def _overrides(later: Evidence, report: Evidence) -> bool:
    is_own_rerun = report.is_manual and later.added_by_id == report.added_by_id
    return (
        later.pk > report.pk and later.kind == report.kind and later.is_manual and not is_own_rerun
    )
