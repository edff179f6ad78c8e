"""Replace the earlier reports that an upload reruns or withdraws (docs/reference/evidence-rules.md).

A report is never replaced by a file of the same client call.
"""

import posixpath
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from django.db.models import Q, Value
from django.db.models.functions import Coalesce

from common.db.compiled_query import compiled_query
from releases.errors import EvidenceLost
from releases.evidence.report_runs import (
    build_run,
    get_path,
    get_results_with_run,
    get_stored_run,
    has_unknown_scanners,
    hash_names,
    have_paths,
)
from releases.evidence.reruns import (
    is_named_rerun,
    is_unnamed_rerun,
    mark_other_shard,
    may_be_rerun,
    may_withdraw,
)
from releases.evidence.stored_reports import parse_stored_report
from releases.models import Evidence, ReportNameSource, ReportRun
from releases.models.evidence import (
    MAX_PATH_LENGTH,
    MAX_REPORT_NAME_LENGTH,
    EvidenceQuerySet,
    is_about_content,
)
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.kind import Kind
from report_formats.kinds.junit import JUNIT_XML
from report_formats.outcomes import EvidenceOutcome
from report_formats.port import Parsed

MAX_CURRENT_REPORTS: Final = 1000
"""The limit per kind and subject. Gates read all current reports, and the approval statement lists each."""
LEGACY_CLIENT_UPLOAD_WINDOW: Final = timedelta(minutes=5)
"""Uploads of a client that does not send ``sent_with`` count as one call for this long."""


@dataclass(frozen=True, slots=True)
class UploadMetadata:
    """Metadata that the client sends with an upload.

    Attributes:
        path: the file's path on the client.
        paths: the path of each file, if they are in several directories.
        sent_with: SHA-256 of all files of the same client call.
        from_old_client: whether the client sends several files in one call without declaring it.
        replaces: IDs of reports that the client withdraws explicitly.
        run_number: the number of the CI run, which the paths may contain.
    """

    path: str = ""
    paths: Sequence[str] = ()
    sent_with: Collection[str] = ()
    from_old_client: bool = False
    replaces: Collection[int] = ()
    run_number: int | None = None

    def list_paths(self, names: Sequence[str]) -> list[str]:
        """Return the path of each named file. By default, they are in the directory of the first."""
        known = list(self.paths[: len(names)]) or [self.path]
        directory = posixpath.dirname(self.path.replace("\\", "/"))
        others = (posixpath.join(directory, name) for name in names[len(known) :])
        return known + [path[-MAX_PATH_LENGTH:] if self.path else "" for path in others]


SINGLE_UPLOAD: Final = UploadMetadata()


def replace_earlier_reports(
    evidence: Evidence, parsed: Parsed, upload: UploadMetadata
) -> list[Evidence]:
    """Mark the reports that this one replaces and return them; trim those it reruns in part.

    Call it inside the transaction that saved the evidence, with its subject locked: of two concurrent
    uploads, the second has to see the first.

    Raises:
        EvidenceRefused: too many reports count already, or ``upload.replaces`` names another report.
    """
    earlier = _get_sibling_reports(evidence)
    evidence.run = build_run(evidence, parsed, path=upload.path)
    evidence.run.run_number = upload.run_number
    evidence.run.save(force_insert=True)
    replaced = _get_withdrawn(earlier, evidence, upload.replaces)
    candidates = [
        report
        for report in earlier
        if report not in replaced and not _is_of_same_call(report, evidence, upload)
    ]
    replaced += _find_rerun_reports(candidates, evidence, parsed)
    if len(earlier) - len(replaced) >= MAX_CURRENT_REPORTS:
        raise EvidenceRefused.for_field(
            "file",
            f"There are already {MAX_CURRENT_REPORTS} current reports of this kind. Upload all files of "
            "a run in one call, so that they form one report.",
        )
    if not replaced:
        return []
    ids = [report.pk for report in replaced]
    Evidence.objects.filter(pk__in=ids).update(replaced_by=evidence)
    # A failure keeps its path, so that approvers learn when another job's report replaced it.
    # With several files, that also depends on the cases that it ran.
    kept = [
        row.pk
        for row in replaced
        if row.outcome == EvidenceOutcome.FAIL and get_stored_run(row).path
    ]
    ReportRun.objects.filter(pk__in=kept, evidence__files=[]).update(ran=b"")
    ReportRun.objects.filter(pk__in=set(ids) - set(kept)).delete()
    return replaced


def backfill_report_identity(evidence: Evidence) -> None:
    """Read name, tool, subject and platform of reports stored without them. Their facts are unchanged.

    Call it before the transaction, because it reads the stored files.
    """
    for report in _get_sibling_reports(evidence, _load_unidentified):
        try:
            parsed = parse_stored_report(report)
        except EvidenceLost, EvidenceRejected:
            continue
        if not report.named_by:
            report.name, report.named_by = (
                parsed.name[:MAX_REPORT_NAME_LENGTH],
                ReportNameSource.REPORT,
            )
            report.save(update_fields=["name", "named_by"])
        run = build_run(report, parsed)
        values = {"tools": run.tools, "subjects": run.subjects, "ran": run.ran}
        ReportRun.objects.get_or_create(evidence_id=report.pk, defaults=values)
        ReportRun.objects.filter(pk=report.pk).update(platform=run.platform)
        # Of a report that was rerun in part, `ran` holds only the rest.
        unchanged = ReportRun.objects.filter(pk=report.pk, evidence__remainder__isnull=True)
        unchanged.filter(tools=None).update(**values)


def _get_reports(
    kind: str, versions: list[int], releases: list[int], other_than: int, *, is_monitoring: bool
) -> EvidenceQuerySet:
    reports = Evidence.objects.current().alias(
        monitors=Coalesce("is_monitoring", Value(value=False))
    )
    about = Q(is_about_content(versions)) | Q(release__in=releases)
    return reports.filter(about, kind=kind, monitors=is_monitoring).exclude(pk=other_than)


_load_reports = compiled_query("run", "added_by")(_get_reports)


@compiled_query("run")
def _load_unidentified(
    kind: str, versions: list[int], releases: list[int], other_than: int, *, is_monitoring: bool
) -> EvidenceQuerySet:
    reports = _get_reports(kind, versions, releases, other_than, is_monitoring=is_monitoring)
    return reports.filter(Q(run__tools=None) | Q(run__platform=None), is_kept=True, pruned_at=None)


def _get_sibling_reports(
    evidence: Evidence, load: Callable[..., list[Evidence]] = _load_reports
) -> list[Evidence]:
    versions = [evidence.artifact_version_id] if evidence.artifact_version_id else []
    releases = [evidence.release_id] if evidence.release_id else []
    subject = (evidence.kind, versions, releases)
    return load(*subject, evidence.pk or 0, is_monitoring=bool(evidence.is_monitoring))


def _get_withdrawn(
    earlier: Sequence[Evidence], later: Evidence, ids: Collection[int]
) -> list[Evidence]:
    if unknown := set(ids) - {report.pk for report in earlier}:
        raise EvidenceRefused.for_field(
            "replaces",
            f"Report {min(unknown)} is not a current report of the same kind about the same artifact version "
            "or release. List the current reports with ?counts=true.",
        )
    withdrawn = [report for report in earlier if report.pk in ids]
    for report in withdrawn:
        if not may_withdraw(report, later):
            raise EvidenceRefused.for_field(
                "replaces",
                f"Report {report.pk} came from CI, so a user cannot withdraw it. Rerun the check, "
                "withdraw the report from the pipeline, or request a waiver.",
            )
    return withdrawn


def _is_of_same_call(earlier: Evidence, later: Evidence, upload: UploadMetadata) -> bool:
    if earlier.sha256 == later.sha256:
        return False  # a copy would only count twice
    if upload.from_old_client:
        # That client sends all JUnit XML files of a call as one upload.
        are_suites = get_stored_run(earlier).tools == later.run.tools == hash_names([JUNIT_XML])
        return (
            not are_suites
            and earlier.added_by_id == later.added_by_id
            and earlier.file_name != later.file_name
            and later.added_at - earlier.added_at < LEGACY_CLIENT_UPLOAD_WINDOW
        )
    files = [file["sha256"] for file in earlier.files] or [earlier.sha256]
    return all(sha256 in upload.sent_with for sha256 in files)


def _find_rerun_reports(
    earlier: Sequence[Evidence], later: Evidence, parsed: Parsed
) -> list[Evidence]:
    """Return the earlier reports that the later one replaces completely."""
    kind = get_evidence_kind(later.kind)
    # Unreadable reports from before reports had names: the next one of their kind replaces them.
    replaced = [report for report in earlier if not report.named_by]
    matches, unnamed = [], []
    for report in earlier:
        if not report.named_by or not may_be_rerun(report, later, kind):
            continue
        if ReportNameSource.SENDER in {report.named_by, later.named_by}:
            matches += [report] if is_named_rerun(report, later, kind) else []
        elif kind.tracks_cases or is_unnamed_rerun(report, later, kind):
            unnamed.append(report)
    rerun = list(_trim(unnamed, later, parsed, kind))
    (replaced if kind.tracks_cases else matches).extend(rerun)
    return [*replaced, *_one_per_check(matches, later)]


def _one_per_check(matches: Iterable[Evidence], later: Evidence) -> Iterator[Evidence]:
    """Yield one of each group of reports that look alike: they count together because they came together.

    That is the one from the same path. If the file names change from run to run, reports that passed go
    first, so that a failure stays until the whole call has been repeated.
    """
    groups = defaultdict(list)
    for report in matches:
        run = get_stored_run(report)
        check = (report.name, tuple(run.tools or ()), tuple(run.subjects))
        # Such a scan also counts beside an earlier one that it could not replace.
        groups[check, has_unknown_scanners(report)].append(report)
    for group in groups.values():
        yield min(
            group,
            key=lambda report: (
                get_path(report) != get_path(later),
                report.file_name != later.file_name,
                report.outcome != EvidenceOutcome.PASS,
            ),
        )


def _trim(
    earlier: Sequence[Evidence], later: Evidence, parsed: Parsed, kind: Kind
) -> Iterator[Evidence]:
    """Yield the unnamed reports of which nothing is left; store what is left of the others."""
    hashes = {file["sha256"] for file in later.files}
    before = [mark_other_shard(get_results_with_run(report), report, later) for report in earlier]
    for index, report in enumerate(earlier):
        # A file that both contain makes a repeated call look like a parallel job.
        if have_paths(report, later) and any(file["sha256"] in hashes for file in report.files):
            before[index] = kind.without_times(before[index])
    for report, previous, remainder in zip(
        earlier, before, kind.what_stays(before, parsed), strict=True
    ):
        if remainder is None:
            yield report
        elif remainder is not previous:
            report.remainder = {
                "outcome": str(remainder.outcome),
                "facts": dict(remainder.facts),
                "summary": remainder.summary,
            }
            report.save(update_fields=["remainder"])
            ReportRun.objects.filter(pk=report.pk).update(ran=remainder.ran)
