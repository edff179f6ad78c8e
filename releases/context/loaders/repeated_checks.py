"""Find the reports of earlier commits and builds whose job did not run again."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from django.db.models import Q, prefetch_related_objects

from catalog.models import ArtifactVersion
from releases.evidence.report_names import parse_shard_name
from releases.evidence.report_runs import adapt_to_rebuild, get_stored_run
from releases.evidence.reruns import is_incomplete_rerun, is_rerun_by, is_same_job, may_repeat
from releases.models import Evidence, Release
from report_formats.discovery import get_evidence_kind

_MAX_COMPARED: Final = 100
"""A report is compared with the change's own reports, and with this many of the next ones."""


def load_comparable_reports(
    condition: Q, release: Release, versions: Sequence[ArtifactVersion]
) -> list[Evidence]:
    """Return reports without the digests and labels of their builds. Do not save them."""
    reports = list(Evidence.objects.for_rerun_check().filter(condition).order_by("pk"))
    prefetch_related_objects(reports, "release__artifact_versions", "replaced_by__added_by")
    labels: dict[int | None, str] = {row.artifact_id: row.version for row in versions}
    for report in reports:
        run = get_stored_run(report)
        run.subjects = run.stable_subjects or run.subjects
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
        others = [*own, *between[-_MAX_COMPARED:][::-1]]
        was_rerun = report.replaced_by and _can_end(report, report.replaced_by)
        if not (was_rerun or _is_repeated(report, others)):
            yield report
        between.append(report)


def _is_repeated(report: Evidence, others: Sequence[Evidence]) -> bool:
    tracks_cases = get_evidence_kind(report.kind).tracks_cases
    for later in others:
        if not _is_candidate(report, later):
            continue
        if later.name != report.name and _lacks_shards(later, others):
            continue  # the run is split differently, so any shard may have the failure
        if tracks_cases and _get_commits(report) == _get_commits(later):
            if is_rerun_by(report, [later]):  # only another commit can remove a test
                return True
        elif is_same_job(report, later):
            return True
    return False


def _is_candidate(report: Evidence, later: Evidence) -> bool:
    if later.kind != report.kind or later.replaced_by_id or not _can_end(report, later):
        return False
    if later.about == report.about:
        return bool(report.replaced_by_id)  # otherwise, a rerun would have replaced it
    return len({_get_artifact_id(report), _get_artifact_id(later)} - {None}) <= 1


def _lacks_shards(report: Evidence, others: Sequence[Evidence]) -> bool:
    if not (shard := parse_shard_name(report.name)):
        return False
    siblings = (row for row in others if (row.kind, row.about) == (report.kind, report.about))
    shards = filter(None, (parse_shard_name(row.name) for row in siblings))
    return len({row for row in shards if (row.check, row.of) == (shard.check, shard.of)}) < shard.of


def _can_end(report: Evidence, later: Evidence) -> bool:
    return may_repeat(report, later) and not is_incomplete_rerun(report, later)


def _get_artifact_id(report: Evidence) -> int | None:
    return report.artifact_version.artifact_id if report.artifact_version else None


def _list_builds(report: Evidence) -> Iterable[ArtifactVersion]:
    subject = report.about
    return subject.artifact_versions.all() if isinstance(subject, Release) else [subject]


def _get_commits(report: Evidence) -> set[str]:
    return {row.commit or row.digest for row in _list_builds(report)}
