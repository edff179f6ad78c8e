"""The reports that a build inherits from earlier builds of its commit.

They can fail a gate, but never pass one.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from django.db.models import Q, Value, prefetch_related_objects

from catalog.artifacts.identity import shares_digest
from catalog.artifacts.rebuilds import find_earlier_builds
from catalog.models import ArtifactVersion
from releases.contents.rebuilds import find_earlier_releases, find_releases_of_builds
from releases.evidence.report_runs import adapt_to_rebuild
from releases.models import Evidence, Release
from releases.models.evidence import is_about_content
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome


class EarlierReports(NamedTuple):
    """The current and replaced reports of earlier builds, of each kind of which one carries over."""

    by_version: Mapping[int, Sequence[Evidence]]
    of_release: Sequence[Evidence]


def load_version_reports(
    version: ArtifactVersion, builds: Sequence[ArtifactVersion] = ()
) -> list[Evidence]:
    """Return the reports of earlier builds with other content. Queries only for a rebuild.

    Args:
        builds: the builds of its commit under any label. By default, those of its own label.
    """
    ids = [
        row.pk
        for row in builds or find_earlier_builds(version)
        if row.pk < version.pk and not shares_digest(row, version)
    ]
    return _load_reports(Q(is_about_content(ids)), version) if ids else []


def load_release_reports(
    release: Release, builds: Sequence[ArtifactVersion] = ()
) -> list[Evidence]:
    """Return the reports of the releases that it rebuilds. Queries only for a rebuild.

    Args:
        builds: earlier builds of its versions, whose releases may have any label.
    """
    releases = {*find_earlier_releases(release), *find_releases_of_builds(release, builds)}
    ids = [row.pk for row in releases if row.content_digest != release.content_digest]
    return _load_reports(Q(release__in=ids), release) if ids else []


def _load_reports(about: Q, rebuild: ArtifactVersion | Release) -> list[Evidence]:
    rows = Evidence.objects.for_rerun_check().filter(about).order_by("pk")
    rows = rows.annotate(is_earlier_build=Value(value=True))
    kinds = {row.kind for row in rows if carries_over(row)}
    reports: list[Evidence] = [row for row in rows if row.kind in kinds]
    prefetch_related_objects(reports, "release__artifact_versions")
    for report in reports:
        adapt_to_rebuild(report, rebuild.version)
    return reports


def is_adverse(report: Evidence) -> bool:
    """Return whether the report failed, or has a serious fact such as a deletion."""
    facts = get_evidence_kind(report.kind).adverse_facts
    return report.outcome in {EvidenceOutcome.FAIL, EvidenceOutcome.ERROR} or any(
        fact.is_serious and fact.describe(report.facts) for fact in facts
    )


def carries_over(report: Evidence) -> bool:
    """Return whether a rebuild's gates read it. Tests that passed do, since a gate may limit skips."""
    kind = get_evidence_kind(report.kind)
    return not kind.describes_one_build and (kind.tracks_cases or is_adverse(report))
