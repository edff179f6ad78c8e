"""The items of a report that are neither verified nor drift. They are stored without a digest."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

from deployments.live_state.deployed_state import DeployedArtifact
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.objects import ObservedImage, ReportedKind
from deployments.sources.attribution import ReportedItem, get_reported_images
from deployments.sources.platforms import find_possible_platforms
from deployments.sources.rollouts import get_expected_digests

_PLATFORM_REASON: Final = (
    "It may be one platform of the approved image. Connect the image's registry in the project's "
    "settings, so that Gatehouse can read the platform digests."
)


def store_items(
    source: SnapshotSource,
    found: Sequence[tuple[ObservedImage, ReportedItem]],
    registered: Collection[str],
    approved: Mapping[str, DeployedArtifact],
    rollouts: Mapping[str, set[str]],
) -> None:
    """Set the source's last report, without saving it.

    Args:
        registered: those of the reported digests that belong to a version.
    """
    unregistered = [
        image
        for image, _ in found
        if image.workload_kind == ReportedKind.ARTIFACT
        and image.digest
        and image.digest not in registered
    ]
    platforms = find_possible_platforms(source, unregistered, approved, rollouts)
    images, source.unverified = set(), {}
    for image, item in found:
        stored, expected = image, get_expected_digests(image, approved, rollouts)
        if image in platforms:
            reference = f"{image.image.partition('@')[0]}@{image.digest}"
            stored = replace(image, image=reference, digest="")
            source.unverified[image.container] = _PLATFORM_REASON
        elif item.error and (not image.digest or image.digest in expected):
            stored = replace(image, digest="")  # a difference in the readable part is still drift
            source.unverified[image.container] = item.error
        images.add(stored)
    source.images = [image.as_json() for image in sorted(images)]


def explain_unverified(source: SnapshotSource) -> list[str]:
    """Return a message for each such item. An allowed sidecar may have any digest."""
    images = [image for image in get_reported_images(source) if image.is_unverified]
    messages = (
        f"{image.place} is not verified. {source.unverified.get(image.container, '')}"
        for image in images
    )
    return list(dict.fromkeys(messages))
