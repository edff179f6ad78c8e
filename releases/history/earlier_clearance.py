"""The earlier request whose clearance gives a rollback its exemptions.

The planner decides what a rollback restores. This decides whether exactly that content was cleared before.
"""

from collections.abc import Iterable, Mapping, Sequence

from django.db.models import Q
from django.db.models.functions import Coalesce

from catalog.models import ArtifactVersion
from releases.contents.locations import pins_images
from releases.contents.same_releases import find_relocated_releases
from releases.contents.skipped_artifacts import find_skipped_artifacts
from releases.models import ChangeKind, ChangeRequest, ReleaseItem


def find_cleared_request(
    change_request: ChangeRequest,
    versions: Sequence[ArtifactVersion],
    by_source: Mapping[int, ChangeRequest],
) -> ChangeRequest | None:
    """Return the latest request that deployed the rollback's digests, locations and commits.

    Returns None for any other kind of change. ``check_rollback`` decides whether the environment may
    return to that state. Of the report-only deployments, only those that ran until enforcement count.

    For a release that was composed for a rollback, this is the request of the source that gives the
    fewest exemptions: an unapproved one, or else the oldest.

    Args:
        by_source: the result of ``find_source_requests``.
    """
    if change_request.kind != ChangeKind.ROLLBACK:
        return None
    if change_request.release.restores_id:
        sources = by_source.values()
        if len(sources) < len(change_request.release.sources):
            return None
        if _applies_skipped_item(change_request, versions, by_source):
            return None
        return min(sources, key=lambda request: (not request.report_only, request.deployed_at))
    deployed = ChangeRequest.objects.filter(
        Q(release__composed_for=None) | Q(release=change_request.release_id),
        environment=change_request.environment_id,
        deployed_at__isnull=False,
        release__content_digest=change_request.release.content_digest,
    ).exclude(pk=change_request.pk)
    requests = list(deployed.select_related("statement").order_by("-deployed_at"))
    relocated = find_relocated_releases(
        change_request.release_id,
        versions,
        {request.release_id for request in requests},
        pins_images=pins_images(change_request.environment_id, versions),
    )
    different = {*relocated, *_find_releases_of_other_commits(change_request, versions, requests)}
    requests = [request for request in requests if request.release_id not in different]
    if any(request.not_applied for request in requests):
        skipped = find_skipped_artifacts(change_request, versions)
        requests = [request for request in requests if skipped >= {*request.not_applied}]
    return _select_request(change_request, requests, versions)


def _find_releases_of_other_commits(
    rollback: ChangeRequest, versions: Sequence[ArtifactVersion], requests: Sequence[ChangeRequest]
) -> set[int]:
    """A release with the same digests and another commit has other deployment scripts."""
    sources = {(version.artifact_id, version.commit) for version in versions}
    items = ReleaseItem.objects.filter(
        release__in={request.release_id for request in requests} - {rollback.release_id}
    ).values_list("release", "artifact_version__artifact", "artifact_version__commit")
    return {release for release, artifact, commit in items if (artifact, commit) not in sources}


def _applies_skipped_item(
    change_request: ChangeRequest,
    versions: Sequence[ArtifactVersion],
    sources: Mapping[int, ChangeRequest],
) -> bool:
    """Return whether the target would now apply a model of which only the alias moved then."""
    if not any(request.not_applied for request in sources.values()):
        return False
    items = change_request.release.items.values_list("artifact_version__artifact", "source")
    never_ran = {pk for pk, source in items if pk in sources[source].not_applied}
    return bool(never_ran - find_skipped_artifacts(change_request, versions))


def find_source_requests(
    change_request: ChangeRequest, items: Iterable[ReleaseItem]
) -> dict[int, ChangeRequest]:
    """Return the request that deployed each source of a composed rollback, by the source's ID."""
    release = change_request.release
    if release.restores is None or release.composed_for_id != change_request.environment_id:
        return {}
    items = list(items)
    deployed = (
        change_request.environment.change_requests.annotate(
            source_id=Coalesce("release__base", "release")
        )
        .filter(source_id__in=[item.source_id for item in items], deployed_at__isnull=False)
        .select_related("statement")
        .order_by("-deployed_at")
    )
    selected = {
        source.pk: _select_request(
            change_request,
            [request for request in deployed if vars(request)["source_id"] == source.pk],
            [item.artifact_version for item in items if item.source_id == source.pk],
        )
        for source in release.sources
    }
    return {pk: request for pk, request in selected.items() if request}


def _select_request(
    change_request: ChangeRequest,
    requests: Sequence[ChangeRequest],
    versions: Sequence[ArtifactVersion],
) -> ChangeRequest | None:
    if change_request.is_report_only:
        return next(iter(requests), None)
    enforced = [request for request in requests if not request.report_only]
    if all(request.kind == ChangeKind.ROLLBACK for request in enforced):
        last = next((request for request in requests if request.report_only), None)
        if last and _ran_until_enforcement(last, versions):
            return last
    return next(iter(enforced), None)


def _ran_until_enforcement(request: ChangeRequest, versions: Sequence[ArtifactVersion]) -> bool:
    """Return whether no later report-only deployment replaced any of its versions."""
    later = request.environment.change_requests.filter(
        report_only=True, deployed_at__gt=request.deployed_at
    )
    items = ReleaseItem.objects.filter(
        release__in=later.values("release"),
        artifact_version__artifact__in=[version.artifact_id for version in versions],
    )
    return not items.exclude(
        artifact_version__digest__in=[version.digest for version in versions]
    ).exists()
