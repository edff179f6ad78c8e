"""The failed reports about a release's content, whether or not a gate reads them."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from catalog.models import ArtifactVersion
from releases.context.change import ChangeContext
from releases.context.reports import FAILED_OUTCOMES
from releases.evidence.current_reports import get_effective_results, is_about_earlier_build
from releases.evidence.related_reports import exclude_rerun_reports, is_later_report
from releases.evidence.reruns import (
    is_incomplete_rerun,
    is_rerun_by,
    may_come_from_different_jobs,
    may_repeat,
)
from releases.gates.explanations import describe_by_kind
from releases.models import Evidence
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict
from report_formats.discovery import get_evidence_kind


class Replacement(StrEnum):
    """What replaced a failed report, if that does not prove that the failure was fixed."""

    MANUAL = "a manual upload"
    INCOMPLETE = "an incomplete report"
    OTHER_PATH = "a file from another path"


@dataclass(frozen=True)
class FailedReport:
    """A failure that no rerun has ended.

    Attributes:
        version: the item with the report's content; None for a report about the release.
        is_changed: false if the item is deployed already and only accompanies the change.
        gates: the results of the gates that read it.
    """

    report: Evidence
    version: ArtifactVersion | None
    is_changed: bool
    gates: Sequence[GateFinding]
    replacement: Replacement | None

    @property
    def is_own(self) -> bool:
        """Whether it is a current report of the item itself."""
        return not self.replacement and self.report.about == self.version

    @property
    def verdicts(self) -> set[GateVerdict]:
        return {gate.outcome.outcome for gate in self.gates}

    def still_counts(self, *, unless: Collection[GateVerdict]) -> bool:
        """Return whether it weighs against the change: it is about changed content, and was not rerun.

        Args:
            unless: the verdicts with which a gate that reads it settles it.
        """
        is_rerun = self.replacement == Replacement.OTHER_PATH
        return self.is_changed and not is_rerun and self.verdicts.isdisjoint(unless)

    @property
    def title(self) -> str:
        """A name without any text from the report, for approval statements."""
        subject = self.report.artifact_version or f"release {self.report.release}"
        if self.version and self.version != subject:
            is_earlier = is_about_earlier_build(self.report)
            relation = "an earlier build of" if is_earlier else "the same content as"
            subject = f"{subject} ({relation} {self.version})"
        return f"Failed {get_evidence_kind(self.report.kind).report} for {subject}"

    @property
    def message(self) -> str:
        if self.replacement:
            return f"{self.title}, replaced by {self.replacement}: {self.report.summary}"
        unread = "" if self.gates else ", which no gate reads"
        return f"{self.title}{unread}: {describe_results(self.report)}"


def describe_results(report: Evidence) -> str:
    """Name the failures, if the report lists any."""
    results = get_effective_results(report)
    failures = results.facts.get("failed") and describe_by_kind(
        report.kind, results.facts, "failed"
    )
    return f"{str(failures or results.summary).rstrip('.')}."


def find_failed_reports(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Iterator[FailedReport]:
    """Yield the failures under any label, name or kind of the content."""
    for version, is_changed, reports in context.reports.adverse:
        for report, replacement in _find_failures(reports):
            readers = [row for row in gates if report in (*row.sources, *row.reports.rows)]
            yield FailedReport(report, version, is_changed, readers, replacement)


def _find_failures(reports: Sequence[Evidence]) -> Iterator[tuple[Evidence, Replacement | None]]:
    """Yield the failures that neither CI nor their own uploader has rerun."""
    by_id = {row.pk: row for row in reports}
    current = [row for row in reports if row.replaced_by_id is None]
    remaining = list(exclude_rerun_reports(current, []))
    for row in filter(is_about_earlier_build, current):
        if row not in remaining and get_effective_results(row).outcome in FAILED_OUTCOMES:
            later = [other for other in current if is_later_report(other, row)]
            yield from _check_replacement(row, later)
    for row in remaining:
        if get_effective_results(row).outcome in FAILED_OUTCOMES:
            yield row, None
        elif row.outcome in FAILED_OUTCOMES:  # the tests that failed ran again
            later = [other for other in current if is_later_report(other, row)]
            manual = [other for other in later if not may_repeat(row, other)]
            yield from _check_replacement(row, manual or later)
    for row in reports:
        if row.replaced_by_id and get_effective_results(row).outcome in FAILED_OUTCOMES:
            yield from check_successors(row, by_id)


def check_successors(
    report: Evidence, by_id: Mapping[int, Evidence]
) -> Iterator[tuple[Evidence, Replacement]]:
    """Yield a replaced report unless one of its successors is a true rerun."""
    chain = [report]
    while successor := by_id.get(chain[-1].replaced_by_id or 0):
        chain.append(successor)
    is_open = chain[-1].is_manual or is_incomplete_rerun(report, chain[-1])
    if not (is_open and _is_rerun_by_rebuild(chain[-1], by_id.values())):
        yield from _check_replacement(report, chain[1:])


def _is_rerun_by_rebuild(report: Evidence, others: Collection[Evidence]) -> bool:
    reruns = (
        row
        for row in others
        if is_later_report(row, report) and row.about != report.about and not row.is_manual
    )
    return is_about_earlier_build(report) and is_rerun_by(report, reruns)


def _check_replacement(
    report: Evidence, later: Sequence[Evidence]
) -> Iterator[tuple[Evidence, Replacement]]:
    reruns = [row for row in later if may_repeat(report, row)]
    if later and not reruns:
        yield report, Replacement.MANUAL
    elif reruns and all(is_incomplete_rerun(report, row) for row in reruns):
        yield report, Replacement.INCOMPLETE
    elif reruns and all(may_come_from_different_jobs(report, row) for row in reruns):
        yield report, Replacement.OTHER_PATH
