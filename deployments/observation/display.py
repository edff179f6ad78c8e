"""The observed live state, prepared for pages and the API."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from django.db.models import OuterRef, Subquery
from django.utils import timezone

from catalog.models import ArtifactKind, Environment
from deployments.clients.autoscaling import AUTOSCALER_KIND
from deployments.clients.cluster import WorkloadKind
from deployments.clients.watching import CONFIG_MAP_KIND
from deployments.live_state.deployed_state import (
    DeployedArtifact,
    DeployedState,
    UnknownDeploymentState,
)
from deployments.models import Snapshot, Target, Watcher
from deployments.observation.location import NOT_WATCHED_MESSAGE, is_observed
from deployments.observation.objects import ObservedImage, ReportedKind
from deployments.observation.polling import (
    NOT_READ_SINCE_DEPLOYMENT_MESSAGE,
    explain_stale_reading,
    select_deployment_end,
)

NOT_OBSERVED_YET_MESSAGE: Final = "The environment has not been observed yet."
NO_WATCHER_MESSAGE: Final = "The watcher is not running."
_UNAVAILABLE_CHECKS: Final = {
    CONFIG_MAP_KIND: (
        "Changes to ConfigMaps are not detected. Allow Gatehouse's Kubernetes account to list and "
        "watch configmaps."
    ),
    AUTOSCALER_KIND: (
        "A workload that an autoscaler scaled to zero is reported as not running. Allow Gatehouse's "
        "Kubernetes account to list and watch horizontalpodautoscalers."
    ),
}


@dataclass(frozen=True)
class ConfigurationStatus:
    """The origin of the configuration baseline, and the checks that lack a permission."""

    recorded_at: datetime | None = None
    change_request: int | None = None
    """The request after whose deployment it was recorded. None if it was taken at another time."""
    unavailable_checks: tuple[str, ...] = ()


@dataclass(frozen=True)
class LiveState:
    """An environment's last observation, and whether it is still current."""

    at: datetime | None = None
    images: tuple[ObservedImage, ...] = ()
    is_known: bool = False
    why_not: str = NOT_OBSERVED_YET_MESSAGE
    configuration: ConfigurationStatus = ConfigurationStatus()
    is_polled: bool = False
    is_reported: bool = False
    """Whether it comes from snapshot sources."""
    has_failed: bool = False
    """Whether ``why_not`` is a problem with the target, and not a wait for a reading or the watcher."""
    is_partial: bool = False
    """Whether the reports are current, but some of their items could not be verified."""


def get_live_states(environments: Iterable[int]) -> dict[int, LiveState]:
    """Return the live state by environment ID. Runs two queries."""
    environment_ids = list(environments)
    newest = Snapshot.objects.filter(environment=OuterRef("environment")).values("pk")[:1]
    rows = Snapshot.objects.filter(environment__in=environment_ids, pk=Subquery(newest))
    snapshots = (
        rows.annotate(deployed_at=select_deployment_end())
        .select_related("environment__target", "environment__configuration_baseline__deployment")
        .defer("environment__configuration_baseline__content")
    )
    is_watched = Watcher.objects.filter(lease_until__gt=timezone.now()).exists()
    states = {
        snapshot.environment_id: live_state_from_snapshot(
            snapshot,
            snapshot.deployed_at,
            is_watched=is_watched,
        )
        for snapshot in snapshots
    }
    return {pk: states.get(pk, LiveState()) for pk in environment_ids}


def live_state_from_snapshot(
    snapshot: Snapshot, deployed_at: datetime | None, *, is_watched: bool = True
) -> LiveState:
    reason = snapshot.why_not if not snapshot.is_known else "" if is_watched else NO_WATCHER_MESSAGE
    environment = snapshot.environment
    target: Target | None = getattr(environment, "target", None)
    stale = explain_stale_reading(target) if target else None
    has_failed = not snapshot.is_known or bool(stale)
    if environment.retired_at or not is_observed(target):
        reason, has_failed = NOT_WATCHED_MESSAGE, True
    elif snapshot.is_known and stale is not None:
        # An earlier reading would show the previous version as running without approval.
        polled_at = target.polled_at if target else None
        is_outdated = polled_at and deployed_at and polled_at < deployed_at
        reason = stale or (NOT_READ_SINCE_DEPLOYMENT_MESSAGE if is_outdated else "")
    images = tuple(ObservedImage(**image) for image in snapshot.images)
    return LiveState(
        at=snapshot.seen_at,
        images=images,
        is_partial=stale == "" and any(image.is_unverified for image in images),
        is_known=not reason,
        why_not=reason,
        has_failed=has_failed,
        is_polled=stale is not None,
        is_reported=bool(target and target.reported_until),
        configuration=ConfigurationStatus() if reason else _get_configuration_status(environment),
    )


def _get_configuration_status(environment: Environment) -> ConfigurationStatus:
    baseline = getattr(environment, "configuration_baseline", None)
    if baseline is None:
        return ConfigurationStatus()
    is_deployed = baseline.recorded_at and not baseline.is_assumed
    return ConfigurationStatus(
        baseline.recorded_at,
        baseline.deployment.change_request_id if is_deployed else None,
        tuple(_UNAVAILABLE_CHECKS[kind] for kind in baseline.denied_kinds),
    )


@dataclass(frozen=True)
class ImageComparison:
    """An observed image and the approved version that it matches."""

    image: ObservedImage
    running: DeployedArtifact | None
    """The deployed version with this digest, or None if the digest is not approved here."""
    attempt: UnknownDeploymentState | None = None
    """The running or unsuccessful deployment that includes this digest."""

    @property
    def look(self) -> str:
        """The badge name in ``catalog.templatetags.status_styles``."""
        if not self.image.digest:
            return "unknown"
        if self.running is None and self.attempt:
            return "deploying" if self.attempt.is_running else "left_behind"
        if self.running is None:
            return "not_approved"
        if self.running.report_only:
            return "report_only"
        if self.image.workload_kind == ReportedKind.ARTIFACT:
            return "as_approved"
        # A container runtime reports real digests; a model server does not.
        is_proven = (
            self.image.container and self.running.kind == ArtifactKind.IMAGE
        ) or self.running.verification.is_verified
        return "as_approved" if is_proven else "digest_unverified"


def compare_with_approved(live_state: LiveState, state: DeployedState) -> list[ImageComparison]:
    """Match each observed image with an approved version by digest."""
    return [
        ImageComparison(image, _find_approved_version(image, state), _find_attempt(image, state))
        for image in live_state.images
    ]


def _find_attempt(image: ObservedImage, state: DeployedState) -> UnknownDeploymentState | None:
    for attempt in (state.in_progress, *state.doubts):
        if attempt and image.digest in attempt.digests:
            return attempt
    return None


def _find_approved_version(image: ObservedImage, state: DeployedState) -> DeployedArtifact | None:
    """An InferenceService's digest is an annotation that survives an edit of its URI, so both must match."""
    is_annotated = image.workload_kind == WorkloadKind.INFERENCE_SERVICE
    for run in state.applied:
        if image.workload_kind == ReportedKind.ARTIFACT and image.container != run.artifact:
            continue
        has_uri = not run.uri or run.is_loaded_from(image.image)
        if image.digest in run.digests and (not is_annotated or has_uri):
            return run
    return None
