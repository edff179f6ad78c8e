"""A finding for pods that run a digest that is not approved for the environment."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import DetectionContext


class UnapprovedImageFinding(FindingKind):
    """Compares the running digests, regardless of the workload's spec."""

    name = "not_approved"
    title = "Running without approval"
    resolution = (
        "Resolved when the approved digest is running, or a change request deploys this one."
    )
    position = 30
    is_outside_change = True
    grace_period = timedelta(seconds=10)
    can_restore = True
    can_adopt = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Check every binding. Images without a reported digest are ignored."""
        for bound in context.bound:
            approved = bound.approved.digest if bound.approved else ""
            unapproved = [image for image in bound.images if image.digest not in {"", approved}]
            if unapproved:
                digests = sorted({image.digest for image in unapproved})
                detail = (
                    f"The approved version is {bound.approved_label}."
                    if bound.approved
                    else "No change request has deployed to it yet, or its artifact was retired."
                )
                yield DetectedProblem(
                    bound.location,
                    f"{bound.location} runs {unapproved[0].image} ({', '.join(digests)}), which is "
                    f"not approved for this environment. {detail}",
                    {"digests": digests, "approved": approved},
                    artifact=bound.binding.artifact.name,
                    unapproved=bound.unapproved_digests,
                )


KIND: Final = UnapprovedImageFinding()
