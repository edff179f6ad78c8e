"""The apply step: update each workload in the cluster."""

from collections.abc import Sequence

from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import (
    ANNOTATION_CHANGE_REQUEST,
    ANNOTATION_DIGEST,
    ANNOTATION_RELEASE,
    ClusterRejected,
)
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.kubectl_changes import may_take_over
from deployments.executors.kubernetes.timeouts import should_retry
from deployments.executors.kubernetes.workload_deployer import (
    Annotations,
    PreviousState,
    WorkloadDeployer,
)
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import StepType
from releases.models import ChangeRequest


def apply(work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]) -> None:
    """Apply the change to every workload. Idempotent, so another worker can repeat it.

    Raises:
        PermanentError: the deployment timed out before every workload was updated.
    """
    by_name = {placement.name: placement for placement in placements}
    before = work.step(StepType.PLAN).record["before"]
    steps = work.open(StepType.APPLY)
    if len(steps) == len(placements):  # no apply is known to have succeeded
        work.require_clearance()
    for step in steps:
        placement = by_name[step.workload]
        _check_deadline(work, placement)
        is_first, is_only = step.started_at is None, not work.may_have_applied
        work.begin(step)
        work.confirm()
        try:
            apply_workload(cluster, placement, before[placement.name], work.change_request)
        except ClusterRejected as error:
            if is_first and (is_only or not should_retry(work, error)):
                # Otherwise the apply is retried, or an earlier request may have succeeded and is
                # rolled back.
                work.failed(step, error.message)
            raise
        work.done(
            step,
            f"{placement.name} was updated to {placement.description}.",
            event=DeploymentEvent.APPLIED,
            workload=str(placement.workload),
            images=placement.description,
        )


def apply_workload(
    cluster: ServingCluster,
    placement: WorkloadDeployer,
    before: PreviousState,
    change_request: ChangeRequest,
    *,
    dry_run: bool = False,
) -> Sequence[str]:
    """Apply or dry-run one workload, also over a manual fix. Return the cluster's warnings."""
    annotations = build_annotations(change_request)
    try:
        return placement.apply(cluster, before, annotations, dry_run=dry_run)
    except ClusterRejected as error:
        if not may_take_over(error.conflicts, placement, before, change_request.environment):
            raise
    return placement.with_forced_ownership().apply(cluster, before, annotations, dry_run=dry_run)


def _check_deadline(work: Work, placement: WorkloadDeployer) -> None:
    if work.is_past_deadline:
        raise PermanentError(
            f"{placement.workload} could not be updated within the target's timeout of "
            f"{work.target.timeout_seconds} seconds."
        )


def build_annotations(change_request: ChangeRequest) -> Annotations:
    """Return the annotations that link a workload to its change request and release."""
    release = change_request.release
    return {
        ANNOTATION_CHANGE_REQUEST: change_request.label,
        ANNOTATION_RELEASE: release.version,
        ANNOTATION_DIGEST: release.content_digest,
    }
