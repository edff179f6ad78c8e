"""Record that snapshots have verified a finished deployment."""

from collections.abc import Collection, Sequence

from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from common.text_lists import join_first
from deployments.audit_events import DeploymentEvent
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.verification import SOURCES_KEY
from deployments.models import Deployment, DeploymentStep, StepState, StepType
from deployments.models.deployment import load_steps
from releases.quarantine.lookup import load_release_versions


def record_verification(
    deployment: Deployment, runs: Sequence[DeployedArtifact], sources: Collection[str]
) -> None:
    """Add the versions to the deployment's verification step, as an executor would have."""
    steps = load_steps(deployment.pk)
    step = next((step for step in steps if SOURCES_KEY in step.record), None) or DeploymentStep(
        deployment=deployment,
        position=max((step.position for step in steps), default=0) + 1,
        verb=StepType.VERIFY,
        title="Compare snapshots with the release",
        state=StepState.DONE,
        started_at=deployment.finished_at,
    )
    earlier = set(step.record.get("artifacts", ()))
    if not (added := [run for run in runs if run.artifact not in earlier]):
        return
    versions = load_release_versions(deployment.change_request.release_id)
    compared = earlier | {run.artifact for run in added}
    step.record = {
        "artifacts": sorted(compared),
        "uncompared": sorted({version.artifact.name for version in versions} - compared),
        SOURCES_KEY: sorted({*step.record.get(SOURCES_KEY, ()), *sources}),
    }
    names = join_first(step.record[SOURCES_KEY])
    step.sentence = f"{names} reported the digests of {join_first(sorted(compared))}."
    step.finished_at = timezone.now()
    step.save()
    record(
        DeploymentEvent.VERIFIED,
        subject=deployment,
        by=get_system_user(),
        workload=f"The snapshot from {join_first(sorted(sources))}",
        images=", ".join(f"{run.artifact}@{run.digest}" for run in added)[:4000],
    )
