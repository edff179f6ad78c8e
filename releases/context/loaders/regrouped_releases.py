"""The other releases that share a changed digest with a request, and what is held against them."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from django.db.models import Q

from catalog.models import ArtifactVersion, Bar
from releases.contents.deployed_versions import present_in
from releases.contents.same_releases import OverlappingRelease
from releases.evidence.related_reports import load_reports
from releases.models import Evidence
from report_formats.outcomes import EvidenceOutcome

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class RegroupedReleases(NamedTuple):
    """The input of ``find_regrouped_releases``."""

    releases: Sequence[OverlappingRelease]
    quarantines: Sequence[Bar]
    """Those of the releases, including removed ones."""
    reports: Sequence[Evidence]
    """The current reports about the releases and about the requested one."""
    running: set[int]
    """The IDs of the releases' other versions whose digests are deployed and stay so."""


def load_regrouped_releases(context: "ChangeContext") -> RegroupedReleases | None:
    overlapping = context.overlapping_releases if context.changed else ()
    if not (others := [row for row in overlapping if not row.is_same(context.versions)]):
        return None
    digests = [row.release.content_digest for row in others]
    quarantines = list(Bar.objects.all().for_digests(digests, context.project.pk))
    reports = load_reports(Q(release__in=[context.release.pk, *(row.release.pk for row in others)]))
    if not quarantines and not any(map(is_adverse_report, reports)):
        return None
    running = _find_running(context.environment.pk, others, context.versions)
    return RegroupedReleases(others, quarantines, reports, running)


def is_adverse_report(report: Evidence) -> bool:
    """Return whether the report failed, or is a person's replacement of another."""
    is_manual_replacement = report.is_manual and bool(vars(report)["has_replaced"])
    return report.outcome == EvidenceOutcome.FAIL or is_manual_replacement


def _find_running(
    environment_id: int,
    releases: Sequence[OverlappingRelease],
    replacing: Sequence[ArtifactVersion],
) -> set[int]:
    others = ArtifactVersion.objects.filter(pk__in=[pk for row in releases for pk in row.others])
    artifacts = {row.artifact_id for row in others} - {row.artifact_id for row in replacing}
    digests = {deployed.version.digest for deployed in present_in([environment_id], artifacts)}
    return {row.pk for row in others if row.digest in digests}
