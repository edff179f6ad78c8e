"""A finding for an approved tag that now points to a different image."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation
from deployments.observation.seen import Image


class MovedTag(FindingKind):
    """The tag was overwritten, and pods started since then run the new image."""

    name = "moved_tag"
    title = "Image tag moved"
    closes = "Resolved when the approved digest is running again."
    position = 10
    can_restore = True

    def look(self, context: Situation) -> Iterator[Found]:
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
                    yield Found(
                        bound.place,
                        f"{bound.place} runs {reference}, but the tag now points to "
                        f"{unapproved[0]}. The approved version is {bound.wanted}, {approved}.",
                        {"image": reference, "digests": unapproved, "approved": approved},
                        artifact=bound.approved.artifact,
                    )
                    break


def _by_reference(images: Iterable[Image]) -> dict[str, set[str]]:
    """Return the running digests for each image that is referenced by tag."""
    digests: dict[str, set[str]] = defaultdict(set)
    for image in images:
        if "@" not in image.image and image.digest:
            digests[image.image].add(image.digest)
    return digests


KIND: Final = MovedTag()
