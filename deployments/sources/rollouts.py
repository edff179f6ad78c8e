"""The digests that a source may report while a deployment is being rolled out."""

from collections.abc import Mapping

from django.db.models import Exists, F, OuterRef, Q

from deployments.findings.leftovers import ROLLOUT_PERIOD
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, DeploymentState
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.objects import ObservedImage, ReportedKind
from releases.models.artifact_retirement import ArtifactRetirement


def get_expected_digests(
    image: ObservedImage,
    approved: Mapping[str, DeployedArtifact],
    rollouts: Mapping[str, set[str]],
) -> set[str]:
    """Return the digests that the reported item may have."""
    name = image.container if image.workload_kind == ReportedKind.ARTIFACT else ""
    return {*(approved[name].digests if name in approved else ()), *rollouts.get(name, ())}


def find_rollout_digests(source: SnapshotSource) -> dict[str, set[str]]:
    """Return the previous and the incoming digests of each artifact whose rollout may be under way.

    A rollout ends early for a source that has reported only the new version.
    """
    recent = Deployment.objects.filter(
        Q(finished_at=None) | Q(finished_at__gt=source.reported_at - ROLLOUT_PERIOD),
        environment=source.environment_id,
    )
    version = "change_request__release__items__artifact_version"
    retirements = ArtifactRetirement.objects.filter(
        environment=source.environment_id,
        artifact=OuterRef("artifact"),
        retired_at__gt=OuterRef("started_at"),
    )
    items = recent.annotate(artifact=F(f"{version}__artifact")).filter(~Exists(retirements))
    rows = items.order_by("pk").values_list(
        "pk",
        "state",
        f"{version}__artifact__name",
        f"{version}__digest",
        f"{version}__platform_digests",
    )
    if not rows:
        return {}
    before = get_deployed_state(source.environment_id, before=rows[0][0])
    previous = {run.artifact: set(run.digests) for run in before.applied}
    allowed: dict[str, set[str]] = {}
    for pk, state, name, digest, platforms in rows:
        digests = {digest, *(platforms or ())}
        if pk > source.artifacts.get(name, 0):
            allowed.setdefault(name, previous.get(name, set())).update(digests)
        elif state == DeploymentState.SUCCEEDED:
            previous[name] = digests
    return allowed
