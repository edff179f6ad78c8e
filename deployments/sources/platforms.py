"""Recognize a digest that may be a platform of an image whose index Gatehouse has not read.

Buildx pushes an index even for one platform, to attach its provenance
(docs.docker.com/build/metadata/attestations/), and Cloud Run reports the digest of the platform.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from operator import itemgetter
from typing import Final

from django.db.models import QuerySet

from catalog.models import ArtifactKind, ArtifactVersion, ImageCheck, ImageCheckResult
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.models import Deployment
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.objects import ObservedImage
from deployments.sources.attribution import get_repository, is_same_repository

_MAX_CANDIDATES: Final = 20


def select_unread_images() -> QuerySet[ArtifactVersion]:
    """Return the image versions whose manifest has not been read from a registry."""
    found = ImageCheck.objects.filter(result=ImageCheckResult.FOUND).values("version")
    images = ArtifactVersion.objects.filter(artifact__kind=ArtifactKind.IMAGE, platform_digests={})
    return images.exclude(pk__in=found)


def find_possible_platforms(
    source: SnapshotSource,
    unregistered: Sequence[ObservedImage],
    approved: Mapping[str, DeployedArtifact],
    rollouts: Mapping[str, set[str]],
) -> set[ObservedImage]:
    """Return those of the reported images that may be approved, and note their digests on the source."""
    if not (images := [image for image in unregistered if get_repository(image.image)]):
        return set()
    expected = {run.digest for run in approved.values()}.union(*rollouts.values())
    unread = select_unread_images().filter(
        artifact__project=source.environment.project_id, digest__in=expected
    )
    uris = list(unread.values_list("artifact__name", "uri"))
    matched = _find_matched_artifacts(source)
    by_artifact = defaultdict(set)
    for image in images:
        if image.container not in matched and any(_may_be_of(image, *row) for row in uris):
            by_artifact[image.container].add(image)
    possible = set()
    for name, own in by_artifact.items():
        deployment = approved[name].deployment_id if name in approved else 0
        digests = _update_candidates(
            source, name, {image.digest for image in own}, deployment, is_rolling=name in rollouts
        )
        possible |= {image for image in own if image.digest in digests}
    return possible


def get_platform_digest(source: SnapshotSource, image: ObservedImage) -> str:
    """Return the digest of an item in the source's last report, if it is a possible platform."""
    digest = image.image.partition("@")[2]
    is_candidate = digest in source.platform_candidates.get(image.container, ())
    return digest if image.is_unverified and is_candidate else ""


def list_earlier_platforms(
    sources: Sequence[SnapshotSource], deployments: Mapping[str, Deployment]
) -> set[tuple[str, str]]:
    """Return each artifact and possible platform that was reported before its last deployment."""
    return {
        (name, digest)
        for source in sources
        for name, candidates in source.platform_candidates.items()
        for digest, deployment in candidates.items()
        if name in deployments and deployment != deployments[name].pk
    }


def _find_matched_artifacts(source: SnapshotSource) -> set[str]:
    """Where this host has reported a registered digest, even before a retirement, another is a change."""
    own = source.environment.snapshot_sources.filter(name=source.name)
    rows = own.values_list("artifacts", flat=True)
    return {name for artifacts in rows for name, deployment in artifacts.items() if deployment}


def _may_be_of(image: ObservedImage, artifact: str, uri: str) -> bool:
    if image.container != artifact:
        return False
    return not uri or is_same_repository(get_repository(image.image), get_repository(uri))


def _update_candidates(
    source: SnapshotSource,
    artifact: str,
    digests: Collection[str],
    deployment: int,
    *,
    is_rolling: bool,
) -> list[str]:
    """A platform's digest changes only with a deployment, so any other new digest is a change."""
    stored: dict[str, int] = source.platform_candidates.get(artifact, {})
    added = sorted(set(digests).difference(stored))
    if added and (is_rolling or deployment not in stored.values()):
        rows = [*sorted(stored.items(), key=itemgetter(1)), *((row, deployment) for row in added)]
        stored = source.platform_candidates[artifact] = dict(rows[-_MAX_CANDIDATES:])
    return list(stored)
