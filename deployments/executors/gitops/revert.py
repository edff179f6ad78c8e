"""Undo a failed deployment: close its pull request, or revert its commit and wait for the result."""

from contextlib import suppress

from catalog.models import ArtifactVersion
from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import WorkloadMissing
from deployments.executors.gitops.change import Change, is_used
from deployments.executors.gitops.delivery import Delivery
from deployments.executors.gitops.deploy import ApprovedDelivery, restart_timeout
from deployments.executors.gitops.sync import wait_for_sync
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.live_comparison import refers_to
from deployments.executors.live_workloads import (
    get_full_repository,
    list_live_workloads,
    translate_read_errors,
)
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepState, StepType
from releases.models import ChangeKind
from releases.quarantine.lookup import find_release_quarantines, get_active_quarantines


class _RevertDelivery(Delivery):
    """Takes out only the deployment's own edits, so that other commits are kept."""

    def edit(self, base: str) -> dict[str, bytes]:
        return self.change.undo(self.step.record["undo"], base)


def revert(work: Work, step: DeploymentStep, change: Change) -> None:
    """Complete the rollback step, or suspend. ``undo`` in its record is empty if nothing had changed.

    Raises:
        PermanentError: the previous version was not restored, or that cannot be confirmed.
    """
    branch = change.config.branch
    if "undo" not in step.record:
        if _is_rollback_running(work, change):
            raise PermanentError(
                f"The rollback's images are running, so its commit stays on branch {branch}. A revert "
                "would bring back the release that was rolled back."
            )
        work.remember(step, undo=ApprovedDelivery(work, change).cancel())
        restart_timeout(work)
    if not step.record["undo"]:
        work.done(step, f"No commit reached branch {branch}, so there is nothing to revert.")
        return
    if "landed" not in step.record:
        commit = _deliver(work, step, change)
        if not change.is_approved(commit, "before"):
            raise PermanentError(
                f"Commit {commit[:12]} reverts this deployment, but other commits have changed the "
                f"manifests too. Review branch {branch}."
            )
        restart_timeout(work)
        work.remember(step, landed=commit)
    _wait_for_recovery(work, step, change)


def _is_rollback_running(work: Work, change: Change) -> bool:
    """Return whether a rollback has replaced the images, and only its sync or verification failed."""
    deployment, applied = work.deployment, work.step(StepType.APPLY)
    if change.request.kind != ChangeKind.ROLLBACK or work.target.cluster is None:
        return False
    if applied.state != StepState.DONE or "base" not in applied.record:
        return False
    quarantines = find_release_quarantines(change.request.release, work.versions)
    if deployment.stopped_at or deployment.by_freeze or get_active_quarantines(quarantines):
        return False
    before = change.open(change.clone.fetch_commit(applied.record["base"])).objects
    restored = [image for image in change.images if not is_used(image, before)]
    with translate_read_errors():
        return bool(restored) and all(_is_rolled_out(work, image) for image in restored)


def _is_rolled_out(work: Work, image: ArtifactVersion) -> bool:
    cluster = get_cluster_client(work.target)
    workloads = [
        live.workload
        for live in list_live_workloads(cluster, work.target)
        if any(refers_to(reference, image) for reference in live.images.values())
    ]
    with suppress(WorkloadMissing):
        return bool(workloads) and all(cluster.rollout(workload).done for workload in workloads)
    return False


def _wait_for_recovery(work: Work, step: DeploymentStep, change: Change) -> None:
    commit, branch = step.record["landed"], change.config.branch
    summary = f"Commit {commit[:12]} reverts this deployment"
    if change.config.target.cluster is None:
        raise PermanentError(f"{summary}, but no cluster is watched to verify the result.")
    if change.config.reconciler:
        try:
            wait_for_sync(work, step, change, commit, "before")
        except PermanentError as error:
            raise PermanentError(
                f"{summary}, so branch {branch} has the previous manifests again. {error.sentence}"
            ) from error
    with translate_read_errors():
        problem = _find_unrestored_workload(work, step, change)
    if problem and work.is_past_deadline:
        raise PermanentError(f"{summary}, but the workloads did not recover in time. {problem}")
    if problem:
        work.suspend(step, f"{summary}. Waiting for the workloads. {problem}")
    work.done(
        step,
        f"{summary}.",
        event=DeploymentEvent.WORKLOAD_ROLLED_BACK,
        workload=f"Branch {branch} of {change.config.url}",
        images=f"commit {commit}",
    )


def _deliver(work: Work, step: DeploymentStep, change: Change) -> str:
    title = f"Revert the failed deployment of {change.request.label}"
    delivery = _RevertDelivery(work, step, change, title)
    try:
        return delivery.deliver()
    except PermanentError as error:
        if delivery.cancel():
            return delivery.deliver()  # it was merged just now
        raise PermanentError(
            f"The change is still on branch {change.config.branch}, because its revert failed. "
            f"{error.sentence}"
        ) from error


def _find_unrestored_workload(work: Work, step: DeploymentStep, change: Change) -> str:
    """Describe a workload that still has a reverted digest or has not finished rolling out."""
    if "reverted_digests" not in step.record:
        kept = change.open(change.clone.fetch_commit(step.record["undo"])).objects
        digests = [image.digest for image in change.images if not is_used(image, kept)]
        work.remember(step, reverted_digests=digests)
    reverted = [image for image in change.images if image.digest in step.record["reverted_digests"]]
    repositories = {get_full_repository(image.uri) for image in change.images}
    cluster = get_cluster_client(work.target)
    for live in list_live_workloads(cluster, work.target):
        references = live.images.values()
        if any(refers_to(reference, image) for reference in references for image in reverted):
            return f"{live.workload} still has the new image."
        if repositories & set(map(get_full_repository, references)):
            work.keep()
            with suppress(WorkloadMissing):
                if not (status := cluster.rollout(live.workload)).done:
                    return f"{live.workload}: {status.reason}"
    return ""
