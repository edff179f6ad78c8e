"""An environment's approved artifacts and observed workloads, as rows of one table."""

from collections.abc import Collection, Iterator, Sequence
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
    for version in state.applied:
        rows = list(_build_workload_rows(version, observed, live_state, drifted))
        yield from rows
        if not rows:
            yield ArtifactRow(version, None, _get_unobserved_status(version, live_state, drifted))
    for match in observed:
        is_listed = match.image.is_unverified and match.image.container in state.by_artifact
        if match.running is None and not is_listed:
            yield ArtifactRow(None, match.image, _get_unmatched_status(match, live_state, drifted))


def _build_workload_rows(
    version: DeployedArtifact,
    observed: Sequence[ImageComparison],
    live_state: LiveState | None,
    drifted: Collection[str],
) -> Iterator[ArtifactRow]:
    for match in observed:
        if match.running == version:
            status = _get_matched_status(match, live_state, is_drifted=version.artifact in drifted)
            yield ArtifactRow(version, match.image, status)
    for match in observed:
        if match.image.is_unverified and match.image.container == version.artifact:
            yield ArtifactRow(version, match.image, "not_compared")


def _is_known(live_state: LiveState | None) -> bool:
    return live_state is not None and (live_state.is_known or live_state.is_partial)


def _get_matched_status(
    match: ImageComparison, live_state: LiveState | None, *, is_drifted: bool
) -> str:
    if is_drifted and match.image.workload_kind != ReportedKind.ARTIFACT:
        return "drifted"
    if not _is_known(live_state):
        return "not_seen"
    return match.look


def _get_unobserved_status(
    version: DeployedArtifact, live_state: LiveState | None, drifted: Collection[str]
) -> str:
    """A check at deployment says nothing about a workload that is not observed now."""
    if version.artifact in drifted:
        return "drifted"
    if not live_state:
        return version.verification.value
    if live_state.is_reported or version.kind == ArtifactKind.IMAGE:
        return "not_seen"
    if version.kind in SCHEMES and version.verified:
        return "not_seen"
    return version.verification.value


def _get_unmatched_status(
    match: ImageComparison, live_state: LiveState | None, drifted: Collection[str]
) -> str:
    """A reported version has a finding, unless a deployment or a later retirement explains it."""
    kind, name = match.image.workload_kind, match.image.container
    if not _is_known(live_state):
        return "not_seen"
    if match.image.is_unverified:
        return "not_compared"
    if kind == ReportedKind.SIDECAR:
        return "sidecar"
    if kind == ReportedKind.ARTIFACT and name not in drifted:
        return "other_version"
    return match.look
