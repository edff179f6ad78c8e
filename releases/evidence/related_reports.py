"""Reports about an item's content that were uploaded to another artifact or release.

The reports of a rebuild's earlier builds are related too; see ``earlier_builds``.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet

from django.db.models import Q, prefetch_related_objects

from catalog.artifacts.identity import find_same_content, shares_digest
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
    versions = [item.artifact_version for item in items]
    same = find_same_content(versions)
    aliases = {
        version.pk: {
            other.pk
            for other in same[version.pk]
            if shares_digest(version, other)
            and (other.artifact_id, other.digest) != (version.artifact_id, version.digest)
        }
        for version in versions
    }
    source_copies = {
        pk: {row.pk for row in find_same_releases(load_release_versions(pk))} if pk else set()
        for pk in {item.source_id for item in items}
    }
    releases = set(copies - {release_id}).union(*source_copies.values())
    has_earlier = earlier.of_release or any(earlier.by_version.values())
    if not (releases or any(aliases.values()) or has_earlier):
        return {}
    condition = Q(release__in=releases) | Q(artifact_version__in=set().union(*aliases.values()))
    rows = load_reports(condition & Q(kind__in=kinds))
    related = {}
    for item in items:
        version = item.artifact_version
        others = (copies | source_copies[item.source_id]) - {release_id, item.source_id}
        inherited = [
            row
            for row in (*earlier.by_version[version.pk], *earlier.of_release)
            if row.kind in kinds and not row.replaced_by_id
        ]
        for kind in {row.kind for row in (*rows, *inherited)}:
            of_item = [
                row
                for row in rows
                if row.kind == kind
                and (row.release_id in others or row.artifact_version_id in aliases[version.pk])
            ]
            of_item += [row for row in inherited if row.kind == kind]
            by_subject = defaultdict(list)
            for row in exclude_rerun_reports(of_item, own[version.pk, kind].rows):
                if _is_read_by_gates(row):
                    by_subject[row.release_id, row.artifact_version_id].append(row)
            related[version.pk, kind] = list(by_subject.values())
    return build_current_reports(related)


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
