"""A finding for a workload that another field manager changed to an unapproved version."""

from collections.abc import Iterator
from datetime import UTC
from typing import Final

from deployments.findings.base import DetectedProblem, FindingKind
from deployments.findings.context import BindingState, DetectionContext
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.observation.model_references import ObservedModel
from deployments.observation.objects import WorkloadSpecImage


class DriftFinding(FindingKind):
    """Detects ``kubectl set image``, edits and Helm upgrades, even before a new pod starts."""

    name = "changed_by_hand"
    title = "Drift detected"
    resolution = "Resolved when the approved version is set again."
    position = 20
    is_outside_change = True
    can_restore = True
    can_adopt = True

    def detect(self, context: DetectionContext) -> Iterator[DetectedProblem]:
        """Compare each workload's spec with its approved version."""
        yield from (_describe_model(model) for model in context.models if not model.is_approved)
        for bound in context.bound:
            specified, approved = bound.specified, bound.approved
            if specified is None or approved is None or not specified.by:
                continue
            is_approved = specified.digest == approved.digest or _tag_resolves_to(
                bound, specified, approved
            )
            if is_approved and (specified.container or approved.is_loaded_from(specified.image)):
                continue
            when = f" at {specified.at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if specified.at else ""
            yield DetectedProblem(
                bound.location,
                f"{bound.location} was changed to {specified.image} by {specified.by}{when}. "
                f"The approved version is {bound.approved_label}.",
                {"by": specified.by, "image": specified.image, "approved": approved.digest},
                artifact=approved.artifact,
                unapproved=_find_unapproved(bound, specified),
            )


def _find_unapproved(bound: BindingState, specified: WorkloadSpecImage) -> frozenset[str]:
    """Identify a tag by the digests of its pods, and a model by its URI and not its annotation."""
    digests = bound.unapproved_digests
    if not specified.container:
        return digests | {specified.image}
    if any(image.image == specified.image and image.digest in digests for image in bound.images):
        return digests
    return digests | {specified.digest or specified.image}


def _describe_model(model: ObservedModel) -> DetectedProblem:
    approved = model.deployed.version
    actual = (
        f"names {model.text}" if model.text else f"no longer names {approved.artifact.display_name}"
    )
    expected = (
        f"{approved.artifact.display_name} was retired from this environment."
        if model.is_retired
        else f"The approved version is {approved} (CR-{model.deployed.number})."
    )
    return DetectedProblem(
        str(model.location),
        f"{model.location} {actual}{f', as set by {model.by}' if model.by else ''}. {expected}",
        {
            "by": model.by,
            "value": model.text,
            "version": model.version,
            "approved": "" if model.is_retired else approved.digest,
        },
        artifact=approved.artifact.name,
        unapproved=frozenset(filter(None, [model.digest or model.text])),
    )


def _tag_resolves_to(
    bound: BindingState, specified: WorkloadSpecImage, approved: DeployedArtifact
) -> bool:
    """Return whether the spec has a tag under which all pods run the approved digest."""
    if bound.is_idle:  # there is no digest to compare, so only the registered tag is accepted
        registered = approved.uri.rpartition("://")[2].partition("@")[0]
        return specified.image in {registered, f"{registered}:{approved.version}"}
    running = {(image.image, image.digest) for image in bound.images}
    return running == {(specified.image, approved.digest)}


KIND: Final = DriftFinding()
