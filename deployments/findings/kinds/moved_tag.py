"""A finding for an approved tag that now points to a different image."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext
from deployments.observation.objects import ObservedImage


class MovedImageTagFinding(FindingKind):
    """The tag was overwritten, and pods started since then run the new image."""

    name = "moved_tag"
    title = "Image tag moved"
    resolution = "Resolved when the approved digest is running again."
    position = 10
    is_outside_change = True
    can_restore = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Compare the digests running under each tag with each other and with the approved digest."""
        for bound in context.bound:
            if bound.approved is None:
                continue
            approved, version = bound.approved.digest, bound.approved.version
            for reference, digests in _by_reference(bound.images).items():
                unapproved = sorted(digests - {approved})
                # Pods with two different tags indicate a rollout, not a moved tag.
                is_moved = len(digests) > 1 or reference.rpartition(":")[2] == version
                if unapproved and is_moved:
                    yield DetectedProblem(
                        bound.location,
                        f"{bound.location} runs {reference}, but the tag now points to "
                        f"{unapproved[0]}. The approved version is {bound.approved_label}, {approved}.",
                        {"image": reference, "digests": unapproved, "approved": approved},
                        artifact=bound.approved.artifact,
                        unapproved=bound.unapproved_digests,
                    )
                    break


def _by_reference(images: Iterable[ObservedImage]) -> dict[str, set[str]]:
    """Return the running digests for each image that is referenced by tag."""
    digests: dict[str, set[str]] = defaultdict(set)
    for image in images:
        if "@" not in image.image and image.digest:
            digests[image.image].add(image.digest)
    return digests


KIND: Final = MovedImageTagFinding()
