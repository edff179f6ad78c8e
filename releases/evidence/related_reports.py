"""Reports about an item's content that were uploaded to another artifact or release.

The reports of a rebuild's earlier builds are related too; see ``earlier_builds``.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet

from django.db.models import Q, prefetch_related_objects

from catalog.artifacts.identity import find_same_content, shares_digest
from catalog.models import ArtifactVersion
from releases.contents.same_releases import find_same_releases
from releases.evidence.current_reports import (
    CurrentReports,
    build_current_reports,
    is_about_earlier_build,
)
from releases.evidence.earlier_builds import EarlierReports, carries_over
from releases.evidence.reruns import is_rerun_by, may_repeat
from releases.models import Evidence, ReleaseItem
from releases.quarantine.lookup import load_release_versions
from report_formats.discovery import get_evidence_kind

ReportsByItem = Mapping[tuple[int, str], CurrentReports]
"""By artifact version ID and kind."""
RelatedReports = Mapping[tuple[int, str], Sequence[CurrentReports]]
"""By artifact version ID and kind, one entry for each other version or release."""


def load_related_reports(
    release_id: int,
    copies: AbstractSet[int],
    items: Sequence[ReleaseItem],
    kinds: Collection[str],
    own: ReportsByItem,
    earlier: EarlierReports,
) -> RelatedReports:
    """Return the related reports that have not been rerun. Runs no query if there are none.

    Args:
        copies: the IDs of the releases with the same digests.
        own: the reports about the versions and their release.
    """
    aliases = _find_aliases([item.artifact_version for item in items])
    source_copies = _find_source_copies(items)
    releases = set(copies - {release_id}).union(*source_copies.values())
    alias_ids = set().union(*aliases.values())
    has_earlier = earlier.of_release or any(earlier.by_version.values())
    if not (releases or alias_ids or has_earlier):
        return {}
    condition = Q(release__in=releases) | Q(artifact_version__in=alias_ids)
    rows = load_reports(condition & Q(kind__in=kinds))

    related = {}
    for item in items:
        version_id = item.artifact_version_id
        others = (copies | source_copies[item.source_id]) - {release_id, item.source_id}
        reports = _select_reports_about(rows, others, aliases[version_id])
        reports += _select_inherited_reports(earlier, version_id, kinds)
        for kind, of_kind in _group_by_kind(reports).items():
            related[version_id, kind] = _group_by_subject(of_kind, own[version_id, kind])
    return build_current_reports(related)


def _find_aliases(versions: Sequence[ArtifactVersion]) -> dict[int, set[int]]:
    """Return version ID → the versions with its content under another artifact or digest."""
    same = find_same_content(versions)
    aliases: dict[int, set[int]] = {version.pk: set() for version in versions}
    for version in versions:
        for other in same[version.pk]:
            is_same_name = (other.artifact_id, other.digest) == (
                version.artifact_id,
                version.digest,
            )
            if shares_digest(version, other) and not is_same_name:
                aliases[version.pk].add(other.pk)
    return aliases


def _find_source_copies(items: Sequence[ReleaseItem]) -> dict[int | None, set[int]]:
    """Return the ID of each item's source release → the releases with the same digests."""
    copies: dict[int | None, set[int]] = {None: set()}
    for item in items:
        if item.source_id and item.source_id not in copies:
            releases = find_same_releases(load_release_versions(item.source_id))
            copies[item.source_id] = {release.pk for release in releases}
    return copies


def _select_reports_about(
    rows: Sequence[Evidence], release_ids: Collection[int], version_ids: Collection[int]
) -> list[Evidence]:
    return [
        row
        for row in rows
        if row.release_id in release_ids or row.artifact_version_id in version_ids
    ]


def _select_inherited_reports(
    earlier: EarlierReports, version_id: int, kinds: Collection[str]
) -> list[Evidence]:
    rows = (*earlier.by_version[version_id], *earlier.of_release)
    return [row for row in rows if row.kind in kinds and not row.replaced_by_id]


def _group_by_kind(rows: Sequence[Evidence]) -> Mapping[str, list[Evidence]]:
    by_kind = defaultdict(list)
    for row in rows:
        by_kind[row.kind].append(row)
    return by_kind


def _group_by_subject(rows: Sequence[Evidence], own: CurrentReports) -> list[list[Evidence]]:
    """Return the reports that still count, in one list for each version or release."""
    by_subject = defaultdict(list)
    for row in exclude_rerun_reports(rows, own.rows):
        if _is_read_by_gates(row):
            by_subject[row.release_id, row.artifact_version_id].append(row)
    return list(by_subject.values())


def _is_read_by_gates(report: Evidence) -> bool:
    is_manual_replacement = report.is_manual and vars(report)["has_replaced"]
    return not is_about_earlier_build(report) or carries_over(report) or is_manual_replacement


def load_reports(condition: Q) -> list[Evidence]:
    """Return the current reports for ``exclude_rerun_reports``; one query."""
    return list(Evidence.objects.for_rerun_check().filter(condition).current())


def exclude_rerun_reports(rows: Sequence[Evidence], own: Sequence[Evidence]) -> Iterator[Evidence]:
    """Yield the reports whose check was not repeated later, by CI or by the same uploader."""
    if rows:
        prefetch_related_objects(own, "run", "added_by")
    candidates = sorted([*own, *rows], key=lambda other: other.pk)
    for row in rows:
        later = (
            other
            for other in candidates
            if is_later_report(other, row)
            and may_repeat(row, other)
            # Reports of one subject have replaced each other when they were uploaded.
            and _get_subject_id(other) != _get_subject_id(row)
        )
        if not is_rerun_by(row, later):
            yield row


def is_later_report(other: Evidence, report: Evidence) -> bool:
    """Return whether ``other`` has the report's kind and comes after it, so that it may be a rerun.

    The order of the builds comes first: a rescan of the running image says nothing about its patched
    rebuild. Tests check the commit, so they must also have run later.
    """
    if other.kind != report.kind or bool(other.release_id) != bool(report.release_id):
        return False
    build, other_build = _get_build_order(report), _get_build_order(other)
    if other_build == build or get_evidence_kind(report.kind).tracks_cases:
        return other_build >= build and other.pk > report.pk
    return other_build > build


def _get_build_order(report: Evidence) -> float:
    return _get_subject_id(report) if is_about_earlier_build(report) else math.inf


def _get_subject_id(report: Evidence) -> int:
    return report.release_id or report.artifact_version_id or 0


def find_overriding_reports(reports: CurrentReports) -> Sequence[Evidence]:
    """Return one subject's related reports if any of them replaced another, in whole or in part."""
    is_altered = any(row.remainder or vars(row)["has_replaced"] for row in reports.rows)
    return reports.rows if is_altered else ()
