"""Quarantined or failed releases that a change would put together, although it is another release.

Adding an artifact, leaving out one that is deployed already, or deploying the rest later changes the
release's digest, but not the deployed content.
"""

from collections.abc import Collection, Iterator, Sequence

from django.db.models import Q

from catalog.models import ArtifactVersion, Bar
from releases.contents.deployed_versions import present_in
from releases.contents.same_releases import OverlappingRelease, find_overlapping_releases
from releases.contents.version_changes import VersionChange
from releases.evidence.related_reports import exclude_rerun_reports, load_reports
from releases.models import ChangeRequest, Evidence
from report_formats.outcomes import EvidenceOutcome


def find_regrouped_releases(
    change_request: ChangeRequest,
    steps: Sequence[VersionChange],
    kinds: Collection[str] | None,
    restored: ChangeRequest | None,
) -> Iterator[str]:
    """Yield a message for each such release. Runs one query if no other release has the new digests.

    Args:
        kinds: the kinds of reports that count; None for all.
        restored: the request that a rollback returns to. Older reports do not count against it.
    """
    versions = [step.to for step in steps]
    changed = [step.to for step in steps if step.changes_content]
    others = [
        found
        for found in find_overlapping_releases(versions, changed)
        if found.others or len(found.shared) < len(versions)
    ]
    if not others:
        return
    # A removed quarantine counts too, because this release's self-service check does not see it.
    quarantines = (Bar.objects.active() if restored else Bar.objects.all()).for_digests(
        [found.release.content_digest for found in others], change_request.project_id
    )
    quarantined = set(quarantines.values_list("digest", flat=True))
    own_id = change_request.release_id
    about = Q(release__in=[own_id, *(found.release.pk for found in others)])
    rows = load_reports(about if kinds is None else about & Q(kind__in=kinds))
    failures = [
        row
        for row in rows
        if row.release_id != own_id
        and (row.outcome == EvidenceOutcome.FAIL or _is_manual_replacement(row))
        and not (restored and restored.deployed_at and row.added_at < restored.deployed_at)
    ]
    own = [row for row in rows if row.release_id == own_id]
    failed = {row.release_id for row in exclude_rerun_reports(failures, own)}
    adverse = [
        found
        for found in others
        if found.release.pk in failed or found.release.content_digest in quarantined
    ]
    running = _find_running(change_request.environment_id, adverse, versions)
    for found in adverse:
        if found.others <= running:
            problem = "had a failed report" if found.release.pk in failed else "was quarantined"
            yield f"It would run all of release {found.release}, which {problem}."


def _is_manual_replacement(report: Evidence) -> bool:
    return bool(report.is_manual and vars(report)["has_replaced"])


def _find_running(
    environment_id: int,
    releases: Sequence[OverlappingRelease],
    replacing: Sequence[ArtifactVersion],
) -> set[int]:
    """Return the IDs of the releases' other versions whose digests are deployed and stay so."""
    others = ArtifactVersion.objects.filter(pk__in=[pk for row in releases for pk in row.others])
    artifacts = {row.artifact_id for row in others} - {row.artifact_id for row in replacing}
    digests = {deployed.version.digest for deployed in present_in([environment_id], artifacts)}
    return {row.pk for row in others if row.digest in digests}
