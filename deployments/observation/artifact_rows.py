"""An environment's approved artifacts and observed workloads, as rows of one table."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from catalog.models import ArtifactKind
from deployments.delivery.references import SCHEMES
from deployments.live_state.deployed_state import DeployedArtifact, DeployedState
from deployments.observation.display import ImageComparison, LiveState, compare_with_approved
from deployments.observation.objects import ObservedImage, ReportedKind


@dataclass(frozen=True)
class ArtifactRow:
    """An approved version, an observed image, or both if they match."""

    approved: DeployedArtifact | None
    image: ObservedImage | None
    status: str
    """The badge name in ``catalog.templatetags.status_styles``."""

    @property
    def digest(self) -> str:
        """The observed digest, or else the approved one. Empty if the workload reports none."""
        if self.image and self.image.is_unverified:
            return self.image.image.partition("@")[2]
        source = self.image or self.approved
        return source.digest if source else ""


def build_artifact_rows(
    state: DeployedState, live_state: LiveState | None, drifted: Collection[str]
) -> Iterator[ArtifactRow]:
    """Yield each approved version with its workloads, then the other workloads.

    Args:
        live_state: None for a target that cannot be observed.
        drifted: the artifacts with a drift finding.
    """
    observed = compare_with_approved(live_state, state) if live_state else []
    is_known = live_state is not None and (live_state.is_known or live_state.is_partial)
    unverified = [match.image for match in observed if match.image.is_unverified]
    for version in state.applied:
        is_drifted = version.artifact in drifted
        matches = [match for match in observed if match.running == version]
        for match in matches:
            status = match.look if is_known else "not_seen"
            if is_drifted and match.image.workload_kind != ReportedKind.ARTIFACT:
                status = "drifted"
            yield ArtifactRow(version, match.image, status)
        if own := [image for image in unverified if image.container == version.artifact]:
            yield from (ArtifactRow(version, image, "not_compared") for image in own)
        elif not matches:
            # A check at deployment says nothing about a workload that is not observed now.
            has_workload = version.kind == ArtifactKind.IMAGE or (
                version.kind in SCHEMES and version.verified
            )
            is_expected = live_state and (has_workload or live_state.is_reported)
            status = "not_seen" if is_expected else version.verification.value
            yield ArtifactRow(version, None, "drifted" if is_drifted else status)
    for match in observed:
        is_listed = match.image.is_unverified and match.image.container in state.by_artifact
        if match.running is None and not is_listed:
            status = _get_unmatched_status(match, drifted) if is_known else "not_seen"
            yield ArtifactRow(None, match.image, status)


def _get_unmatched_status(match: ImageComparison, drifted: Collection[str]) -> str:
    """A reported version has a finding, unless a deployment or a later retirement explains it."""
    kind, name = match.image.workload_kind, match.image.container
    if match.image.is_unverified:
        return "not_compared"
    if kind == ReportedKind.SIDECAR:
        return "sidecar"
    if kind == ReportedKind.ARTIFACT and name not in drifted:
        return "other_version"
    return match.look
