"""Reports about an item's content that were uploaded to another artifact or release.

The test reports of a rebuild's earlier builds are related too. They can fail a gate, but never pass one.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import NamedTuple

from django.db.models import Exists, OuterRef, Q, Value, prefetch_related_objects

from catalog.artifacts.identity import find_same_content, shares_digest
from catalog.artifacts.rebuilds import find_earlier_builds
from catalog.models import ArtifactVersion
from releases.contents.rebuilds import find_earlier_releases
from releases.contents.same_releases import find_same_releases
from releases.evidence.current_reports import CurrentReports, build_current_reports
from releases.evidence.replacement import is_rerun_by
from releases.models import Evidence, Release, ReleaseItem
from releases.models.evidence import EvidenceQuerySet, is_about_content
from releases.quarantine.lookup import load_release_versions
from report_formats.kinds.junit import JUnitParser

ReportsByItem = Mapping[tuple[int, str], CurrentReports]
"""By artifact version ID and kind."""
RelatedReports = Mapping[tuple[int, str], Sequence[CurrentReports]]
"""By artifact version ID and kind, one entry for each other version or release."""


class EarlierTests(NamedTuple):
    """The current and replaced test reports of earlier builds, which tested the same commit."""

    by_version: Mapping[int, Sequence[Evidence]]
    of_release: Sequence[Evidence]


def load_earlier_tests(subject: ArtifactVersion | Release) -> list[Evidence]:
    """Return the test reports of earlier builds with other content. Queries only for a rebuild."""
    if isinstance(subject, Release):
        releases = find_earlier_releases(subject)
        ids = [row.pk for row in releases if row.content_digest != subject.content_digest]
    else:
        ids = [row.pk for row in find_earlier_builds(subject) if not shares_digest(row, subject)]
    if not ids:
        return []
    about = Q(release__in=ids) if isinstance(subject, Release) else Q(is_about_content(ids))
    reports = _select_reports(about & Q(kind=JUnitParser.kind)).order_by("pk")
    return list(reports.annotate(is_earlier_build=Value(value=True)))


def is_about_earlier_build(report: Evidence) -> bool:
    """Return whether the report came from ``load_earlier_tests``."""
    return "is_earlier_build" in vars(report)


def load_related_reports(
    release_id: int,
    copies: AbstractSet[int],
    items: Sequence[ReleaseItem],
    kinds: Collection[str],
    own: ReportsByItem,
    earlier: EarlierTests,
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
        tests = [
            row
            for row in (*earlier.by_version[version.pk], *earlier.of_release)
            if row.kind in kinds and not row.replaced_by_id
        ]
        for kind in {row.kind for row in (*rows, *tests)}:
            of_item = [
                row
                for row in rows
                if row.kind == kind
                and (row.release_id in others or row.artifact_version_id in aliases[version.pk])
            ]
            of_item += [row for row in tests if row.kind == kind]
            by_subject = defaultdict(list)
            for row in exclude_rerun_reports(of_item, own[version.pk, kind].rows):
                by_subject[row.release_id, row.artifact_version_id].append(row)
            related[version.pk, kind] = list(by_subject.values())
    return build_current_reports(related)


def load_reports(condition: Q) -> list[Evidence]:
    """Return the current reports for ``exclude_rerun_reports``; one query."""
    return list(_select_reports(condition).current())


def _select_reports(condition: Q) -> EvidenceQuerySet:
    replaced = Evidence.objects.filter(replaced_by=OuterRef("pk"))
    rows = Evidence.objects.without_monitoring().with_path().filter(condition)
    rows = rows.select_related("run", "added_by", "release__project", "artifact_version__artifact")
    return rows.annotate(has_replaced=Exists(replaced))


def exclude_rerun_reports(rows: Sequence[Evidence], own: Sequence[Evidence]) -> Iterator[Evidence]:
    """Yield the reports whose check was not repeated later, by CI or by the same uploader."""
    if rows:
        prefetch_related_objects(own, "run", "added_by")
    for row in rows:
        later = [
            other
            for other in sorted([*own, *rows], key=lambda other: other.pk)
            if other.pk > row.pk
            and (not other.is_manual or (row.is_manual and other.added_by_id == row.added_by_id))
            and other.kind == row.kind
            and bool(other.release_id) == bool(row.release_id)
            # Reports of one subject have replaced each other when they were uploaded.
            and (other.release_id, other.artifact_version_id)
            != (row.release_id, row.artifact_version_id)
        ]
        if not is_rerun_by(row, later):
            yield row


def find_overriding_reports(reports: CurrentReports) -> Sequence[Evidence]:
    """Return one subject's related reports if any of them replaced another, in whole or in part."""
    is_altered = any(row.remainder or vars(row)["has_replaced"] for row in reports.rows)
    return reports.rows if is_altered else ()
