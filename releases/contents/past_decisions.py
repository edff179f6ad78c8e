"""What people decided earlier about the content that a change requests."""

from collections.abc import Collection, Sequence
from itertools import chain

from django.db.models import Q

from catalog.artifacts.identity import find_same_content
from catalog.models import ArtifactVersion, Bar
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.earlier_requests import EarlierRequest, EarlierRequests
from releases.contents.version_changes import VersionChange
from releases.models import ReleaseItem
from releases.models.artifact_retirement import ArtifactRetirement
from releases.states import ChangeRequestState


def find_approved_artifacts(requests: EarlierRequests, steps: Sequence[VersionChange]) -> set[int]:
    """Return the artifacts whose content and commit were approved as a change and deployed there."""
    requested = {
        (step.to.artifact_id, step.to.digest, step.to.uri, step.to.commit) for step in steps
    }
    return {
        version.artifact_id
        for row in _get_with_content(requests, [step.to for step in steps])
        if (version := row.version)
        and (version.artifact_id, version.digest, version.uri, version.commit) in requested
        and row.was_approved(as_change=True)
    }


def has_rolled_back_content(requests: EarlierRequests, steps: Sequence[VersionChange]) -> bool:
    """Return whether the last deployment there of a changed version's content and commit was rolled back."""
    versions = [step.to for step in steps if step.changes_content_or_commit]
    if not versions:
        return False
    states = {
        (row.version.digest, row.version.commit): row.state
        for row in sorted(_get_with_content(requests, versions), key=lambda row: row.at)
        if row.version and row.deployed_at
    }
    return any(
        states.get((row.digest, row.commit)) == ChangeRequestState.ROLLED_BACK for row in versions
    )


def find_disputed_artifacts(requests: EarlierRequests, steps: Sequence[VersionChange]) -> set[int]:
    """Return the artifacts whose requested content was ever quarantined, or was rejected there."""
    if not steps:
        return set()
    versions = [step.to for step in steps]
    project_id = versions[0].artifact.project_id
    quarantined = Bar.objects.filter(Q(project=project_id) | Q(everywhere=True)).values("digest")
    items = ReleaseItem.objects.filter(
        Q(artifact_version__digest__in=quarantined) | Q(release__content_digest__in=quarantined),
        release__project=project_id,
        artifact_version__digest__in=[version.digest for version in versions],
    )
    digests = set(items.values_list("artifact_version__digest", flat=True))
    digests.update(
        row.version.digest
        for row in _get_with_content(requests, versions)
        if row.version and row.was_rejected(under_any_name=True)
    )
    return {version.artifact_id for version in versions if version.digest in digests}


def find_retired_ids(environment_id: int, artifact_ids: Collection[int]) -> set[int]:
    """Return those of the artifacts that were ever retired there; no query if none is given."""
    if not artifact_ids:
        return set()
    retirements = ArtifactRetirement.objects.filter(
        environment=environment_id, artifact__in=artifact_ids
    )
    return set(retirements.values_list("artifact", flat=True))


def find_repeated_report_only(steps: Sequence[VersionChange]) -> list[DeployedVersion]:
    """Return the report-only deployments that a change repeats; none if it changes any content."""
    if any(step.changes_content for step in steps):
        return []
    return [deployed for step in steps for deployed in step.present if deployed.report_only]


def _get_with_content(
    requests: EarlierRequests, versions: Sequence[ArtifactVersion]
) -> list[EarlierRequest]:
    return requests.of(chain(versions, *find_same_content(versions).values()))
