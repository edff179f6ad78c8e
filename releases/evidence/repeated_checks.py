"""Find the reports of earlier commits and builds whose job did not run again."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Final

from django.db.models import Q, prefetch_related_objects

from catalog.artifacts.rebuild_labels import parse_build_label
from catalog.models import ArtifactVersion
from releases.evidence.report_paths import get_path_key
from releases.evidence.report_runs import adapt_to_rebuild, get_stored_run, hash_names
from releases.evidence.reruns import is_rerun_by, is_same_job, may_repeat
from releases.models import Evidence, Release, ReportNameSource
from report_formats.discovery import get_evidence_kind
from report_formats.facts.image_digests import strip_tag_and_digest

_MAX_COMPARED: Final = 100
"""A report is compared with the change's own reports, and with this many of the next ones."""


def load_comparable_reports(
    condition: Q, release: Release, versions: Sequence[ArtifactVersion]
) -> list[Evidence]:
    """Return reports without the digests and labels of their builds. Do not save them."""
    reports = list(Evidence.objects.for_rerun_check().filter(condition).order_by("pk"))
    prefetch_related_objects(reports, "release__artifact_versions", "replaced_by__added_by")
    labels: dict[int | None, str] = {row.artifact_id: row.version for row in versions}
    _adapt_sbom_subjects([row for row in reports if row.kind == "sbom"])
    for report in reports:
        adapt_to_rebuild(report, labels.get(_get_artifact_id(report), release.version))
    return reports


def find_unrepeated(
    earlier: Sequence[Evidence], own: Sequence[Evidence], history: Iterable[ArtifactVersion]
) -> Iterator[Evidence]:
    """Yield the earlier reports whose job has run neither for the change nor for a version in between.

    Args:
        history: one build of each commit. Their IDs give the order, which a rebuild does not alter.
    """
    ranks = {(row.artifact_id, row.commit): row.pk for row in history if row.commit}

    def get_position(report: Evidence) -> tuple[list[int], int, int]:
        commits = (ranks.get((row.artifact_id, row.commit), row.pk) for row in _list_builds(report))
        return sorted(commits, reverse=True), report.about.pk, report.pk

    later: dict[tuple[str, int | None], list[Evidence]] = defaultdict(list)
    for report in sorted(earlier, key=get_position, reverse=True):
        between = later[report.kind, _get_artifact_id(report)]
        others = chain(own, islice(reversed(between), _MAX_COMPARED))
        was_rerun = report.replaced_by and may_repeat(report, report.replaced_by)
        if not (was_rerun or any(_is_repeated_by(report, other) for other in others)):
            yield report
        between.append(report)


def _is_repeated_by(report: Evidence, later: Evidence) -> bool:
    if later.kind != report.kind or later.replaced_by_id or not may_repeat(report, later):
        return False
    if len({_get_artifact_id(report), _get_artifact_id(later)} - {None}) > 1:
        return False
    if later.about == report.about and not report.replaced_by_id:
        return False  # a rerun would have replaced it
    if get_evidence_kind(report.kind).tracks_cases and _get_commits(report) == _get_commits(later):
        return is_rerun_by(report, [later])  # only another commit can remove a test
    return is_same_job(report, later)


def _adapt_sbom_subjects(sboms: Sequence[Evidence]) -> None:
    """An SBOM's subject, such as ``shop-1.4.2.jar``, can change with each build.

    If the sender named the SBOM, only the subject's hash is stored. That name then decides, unless one
    build has several SBOMs with it.
    """
    counts = Counter((row.about, row.name) for row in sboms if not row.replaced_by_id)
    shared = {name for (_, name), count in counts.items() if count > 1}
    for sbom in sboms:
        run = get_stored_run(sbom)
        if sbom.named_by == ReportNameSource.REPORT and sbom.name:
            label = parse_build_label(sbom.about.version).base.removeprefix("v")
            subject = strip_tag_and_digest(sbom.name).replace(label, "")
            run.subjects = hash_names([" ".join(get_path_key(subject))])
        elif sbom.name not in shared:
            run.subjects = []


def _get_artifact_id(report: Evidence) -> int | None:
    return report.artifact_version.artifact_id if report.artifact_version else None


def _list_builds(report: Evidence) -> Iterable[ArtifactVersion]:
    subject = report.about
    return subject.artifact_versions.all() if isinstance(subject, Release) else [subject]


def _get_commits(report: Evidence) -> set[str]:
    return {row.commit or row.digest for row in _list_builds(report)}
