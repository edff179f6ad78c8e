"""Decide which earlier reports a new report replaces (docs/reference/evidence-rules.md).

A report is replaced only by a rerun of the same tool on the same subject and platform, and never by a
file of the same client call. Without a name, the rerun must also come from the same path.
"""

import posixpath
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from hashlib import blake2b
from typing import Final

from django.db.models import Q, Value
from django.db.models.functions import Coalesce

from catalog.artifacts.rebuild_labels import parse_build_label
from common.db.compiled_query import compiled_query
from releases.errors import EvidenceLost
from releases.evidence.current_reports import get_effective_results, get_report_label
from releases.evidence.platforms import get_platform
from releases.evidence.report_names import is_rerun_name, parse_shard_name
from releases.evidence.report_paths import (
    find_retried_paths,
    get_path_key,
    get_path_keys,
    list_paths_in_run,
)
from releases.evidence.stored_reports import parse_stored_report
from releases.models import Evidence, Release, ReportNameSource, ReportRun
from releases.models.evidence import (
    MAX_PATH_LENGTH,
    MAX_REPORT_NAME_LENGTH,
    EvidenceQuerySet,
    is_about_content,
)
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.facts.platforms import covers_platform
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
    evidence.run = _build_run(evidence, parsed, path=upload.path)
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
        row.pk for row in replaced if row.outcome == EvidenceOutcome.FAIL and _stored_run(row).path
    ]
    ReportRun.objects.filter(pk__in=kept, evidence__files=[]).update(ran=b"")
    ReportRun.objects.filter(pk__in=set(ids) - set(kept)).delete()
    return replaced


def is_rerun_by(report: Evidence, later_reports: Iterable[Evidence]) -> bool:
    """Return whether the later reports would have replaced this one, had they the same subject."""
    kind = get_evidence_kind(report.kind)
    remainder = _get_results_with_run(report)
    for later in later_reports:
        if not report.named_by:
            return True
        if not _may_be_rerun(report, later, kind):
            continue
        if ReportNameSource.SENDER in {report.named_by, later.named_by}:
            if _is_named_rerun(report, later, kind):
                return True
        elif kind.tracks_cases or _is_unnamed_rerun(report, later, kind):
            [left] = kind.what_stays([remainder], _get_results_with_run(later))
            if left is None:
                return True
            remainder = left
    return False


def adapt_to_rebuild(report: Evidence, label: str) -> None:
    """Remove the build's own digests and label from a loaded report, so that a rebuild can rerun it.

    Do not save the report afterwards.
    """
    run, subject = _stored_run(report), report.about
    versions = subject.artifact_versions.all() if isinstance(subject, Release) else [subject]
    markers = {marker for marker in run.platform or () if ":sha256:" in marker}
    digests = {marker.partition(":")[2] for marker in markers}
    digests.update(*(version.digests for version in versions))
    run.platform = sorted(set(run.platform or ()) - markers)
    run.subjects = sorted(set(run.subjects) - set(_hashes(digests)))
    old, new = (parse_build_label(row).base.removeprefix("v") for row in (subject.version, label))
    if old.count(".") > 1:  # a shorter label could also be a version in a build matrix
        run.path = vars(report)["path"] = run.path.replace(old, new)


def _get_results_with_run(report: Evidence) -> Parsed:
    return replace(get_effective_results(report), ran=bytes(_stored_run(report).ran))


def backfill_report_identity(evidence: Evidence) -> None:
    """Read name, tool, subject and platform of reports stored without them. Their facts are unchanged.

    Call it before the transaction, because it reads the stored files.
    """
    for report in _get_sibling_reports(evidence, _load_unidentified):
        try:
            parsed = parse_stored_report(report)
        except (EvidenceLost, EvidenceRejected):
            continue
        if not report.named_by:
            report.name, report.named_by = (
                parsed.name[:MAX_REPORT_NAME_LENGTH],
                ReportNameSource.REPORT,
            )
            report.save(update_fields=["name", "named_by"])
        run = _build_run(report, parsed)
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


def _build_run(evidence: Evidence, parsed: Parsed, path: str = "") -> ReportRun:
    kind = get_evidence_kind(evidence.kind)
    tools = parsed.tools
    if kind.excuses_others and not tools:
        tools = (f"account {evidence.added_by_id}",)  # the uploader stands in for the author
    keeps_run = evidence.named_by == ReportNameSource.REPORT or kind.reads_runs
    return ReportRun(
        evidence_id=evidence.pk,
        ran=parsed.ran if keeps_run else b"",
        tools=_hashes(tools),
        subjects=_hashes(parsed.subjects),
        platform=sorted(parsed.platform),
        path=path,
    )


def _hashes(names: Iterable[str]) -> list[int]:
    """Return short hashes: the names may be many, and may be personal data or secrets."""
    digests = (blake2b(name.encode(errors="replace"), digest_size=8).digest() for name in names)
    return sorted({int.from_bytes(digest, signed=True) for digest in digests})


def _stored_run(report: Evidence) -> ReportRun:
    return getattr(report, "run", None) or ReportRun(ran=b"")


def _path(report: Evidence) -> str:
    return _stored_run(report).path or report.file_name


def _have_paths(*reports: Evidence) -> bool:
    return all(_stored_run(report).path for report in reports)


def may_come_from_different_jobs(earlier: Evidence, later: Evidence) -> bool:
    """Return whether an unnamed report came from another path, and is no retry of failed tests."""
    if later.named_by == ReportNameSource.SENDER:
        return False
    kind, have_paths = get_evidence_kind(later.kind), _have_paths(earlier, later)
    old, new = _align_paths(earlier, later, kind)
    before, now = (get_path_keys(paths, is_test_run=kind.tracks_cases) for paths in (old, new))
    repeated = before & now
    if kind.tracks_cases:
        repeated |= {get_path_key(path, is_test_run=True) for path in find_retried_paths(old, new)}
    # File names alone do not tell modules apart.
    lacks_files = not have_paths and _have_paths(earlier) and len(later.files) < len(earlier.files)
    if repeated == before and not lacks_files:
        return False
    return not (repeated and _is_partial_rerun(earlier, later, kind))


def _align_paths(
    earlier: Evidence, later: Evidence, kind: Kind
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the paths of both, the earlier ones with the later run's number where that makes them match."""
    if not _have_paths(earlier, later):
        return (earlier.file_name,), (later.file_name,)
    old, new = earlier.run.run_number, later.run.run_number
    if old is None or new is None or old == new:
        return earlier.paths, later.paths
    keys = get_path_keys(later.paths, is_test_run=kind.tracks_cases)

    def align(path: str) -> str:
        candidates = list_paths_in_run(path, old, new)
        matches = (
            row for row in candidates if get_path_key(row, is_test_run=kind.tracks_cases) in keys
        )
        return next(matches, path)

    return tuple(map(align, earlier.paths)), later.paths


def _is_partial_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    """A current report keeps the failures that did not run again, but a withdrawn one loses them."""
    results = _get_results_with_run(earlier)
    if not kind.can_rerun_in_part(results):
        return False
    if earlier.replaced_by_id is None:
        return True
    [left] = kind.what_stays([kind.without_times(results)], _get_results_with_run(later))
    return left is None or left.outcome != EvidenceOutcome.FAIL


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
        if not _may_withdraw(report, later):
            raise EvidenceRefused.for_field(
                "replaces",
                f"Report {report.pk} came from CI, so a user cannot withdraw it. Rerun the check, "
                "withdraw the report from the pipeline, or request a waiver.",
            )
    return withdrawn


def _may_withdraw(earlier: Evidence, later: Evidence) -> bool:
    """A person who could withdraw a report from CI would be waiving a gate without a waiver."""
    return earlier.is_manual or not later.is_manual


def _is_of_same_call(earlier: Evidence, later: Evidence, upload: UploadMetadata) -> bool:
    if earlier.sha256 == later.sha256:
        return False  # a copy would only count twice
    if upload.from_old_client:
        # That client sends all JUnit XML files of a call as one upload.
        are_suites = _stored_run(earlier).tools == later.run.tools == _hashes([JUNIT_XML])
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
        if not report.named_by or not _may_be_rerun(report, later, kind):
            continue
        if ReportNameSource.SENDER in {report.named_by, later.named_by}:
            matches += [report] if _is_named_rerun(report, later, kind) else []
        elif kind.tracks_cases or _is_unnamed_rerun(report, later, kind):
            unnamed.append(report)
    rerun = list(_trim(unnamed, later, parsed, kind))
    (replaced if kind.tracks_cases else matches).extend(rerun)
    return [*replaced, *_one_per_check(matches, later)]


def _may_be_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    before, now = (get_platform(report, _stored_run(report)) for report in (earlier, later))
    # A VEX revision must end the statements that it omits. No gate reads monitoring reports.
    ignores_path = kind.excuses_others or later.is_monitoring or not _have_paths(earlier, later)
    return (
        covers_platform(now, before)
        and not kind.is_newer(earlier.facts, later.facts)
        and (ignores_path or not may_come_from_different_jobs(earlier, later))
    )


def _is_named_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    """The sender's name decides, unless the reports show another tool or an unrelated subject."""
    if later.named_by != ReportNameSource.SENDER:
        return earlier.name == later.name and _is_unnamed_rerun(earlier, later, kind)
    if not is_rerun_name(get_report_label(earlier), later.name):
        return False
    is_label = earlier.named_by == ReportNameSource.REPORT and not kind.excuses_others
    if is_label and _may_withdraw(earlier, later):
        return True  # the sender names the earlier report by its label on the page
    if not _has_same_tools(earlier, later):
        return False
    before, now = set(_stored_run(earlier).subjects), set(_stored_run(later).subjects)
    # Parts cover other files whenever the run is split differently.
    is_split = parse_shard_name(earlier.name) or parse_shard_name(later.name)
    return bool(is_split or not before or not now or before & now)


def _is_unnamed_rerun(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    if not _has_same_tools(earlier, later):
        return False
    before, now = (
        {*_stored_run(report).subjects, *_hashes(kind.speaks_of(report.facts))}
        for report in (earlier, later)
    )
    is_same_file = (
        get_path_key(_path(earlier)) == get_path_key(_path(later))
        or earlier.file_name == later.file_name == ""
        or (_have_paths(earlier, later) and _have_same_paths(earlier, later, kind))
    )
    if not before:
        was_read = _stored_run(earlier).tools is not None
        return was_read or not now or earlier.file_name == later.file_name
    if kind.excuses_others:
        return not now or bool(before & now)  # a revision may withdraw statements by omitting them
    mostly_overlaps = not now or 2 * len(before & now) > min(len(before), len(now))
    return before <= now or (is_same_file and mostly_overlaps)


def _have_same_paths(earlier: Evidence, later: Evidence, kind: Kind) -> bool:
    before, now = (
        get_path_keys(row, is_test_run=False) for row in _align_paths(earlier, later, kind)
    )
    return before == now


def _has_same_tools(earlier: Evidence, later: Evidence) -> bool:
    before, now = _stored_run(earlier).tools, _stored_run(later).tools
    return not before or not now or set(before) <= set(now)


def _one_per_check(matches: Iterable[Evidence], later: Evidence) -> Iterator[Evidence]:
    """Yield one of each group of reports that look alike: they count together because they came together.

    That is the one from the same path. If the file names change from run to run, reports that passed go
    first, so that a failure stays until the whole call has been repeated.
    """
    groups = defaultdict(list)
    for report in matches:
        run = _stored_run(report)
        groups[report.name, tuple(run.tools or ()), tuple(run.subjects)].append(report)
    for group in groups.values():
        yield min(
            group,
            key=lambda report: (
                _path(report) != _path(later),
                report.file_name != later.file_name,
                report.outcome != EvidenceOutcome.PASS,
            ),
        )


def _trim(
    earlier: Sequence[Evidence], later: Evidence, parsed: Parsed, kind: Kind
) -> Iterator[Evidence]:
    """Yield the unnamed reports of which nothing is left; store what is left of the others."""
    hashes = {file["sha256"] for file in later.files}
    before = [_get_results_with_run(report) for report in earlier]
    for index, report in enumerate(earlier):
        # A file that both contain makes a repeated call look like a parallel job.
        if _have_paths(report, later) and any(file["sha256"] in hashes for file in report.files):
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
