"""The apply step: update each workload in the cluster."""

from collections.abc import Sequence

from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import (
    ANNOTATION_CHANGE_REQUEST,
    ANNOTATION_DIGEST,
    ANNOTATION_RELEASE,
    ClusterRefused,
)
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.pace import may_pass
from deployments.executors.kubernetes.placement import Marks, Placement
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import StepVerb
from releases.models import ChangeRequest


def apply(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> None:
    """Apply the change to every workload. Idempotent, so another worker can repeat it.

    Raises:
        PermanentError: the deployment timed out before every workload was updated.
    """
    by_name = {placement.name: placement for placement in placements}
    before = work.step(StepVerb.PLAN).record["before"]
    steps = work.open(StepVerb.APPLY)
    if len(steps) == len(placements):  # no apply is known to have succeeded
        work.require_clearance()
    for step in steps:
        placement = by_name[step.workload]
        _refuse_late(work, placement)
        is_first, is_only = step.started_at is None, not work.has_changed_something
        work.begin(step)
        work.confirm()
        try:
            placement.make(cluster, before[placement.name], marks_of(work.change_request))
        except ClusterRefused as error:
            if is_first and (is_only or not may_pass(work, error)):
                # Otherwise the apply is retried, or an earlier request may have succeeded and is
                # rolled back.
                work.failed(step, error.sentence)
            raise
        work.done(
            step,
            f"{placement.name} was updated to {placement.words}.",
            event=DeploymentEvent.APPLIED,
            workload=str(placement.workload),
            images=placement.words,
        )


def _refuse_late(work: Work, placement: Placement) -> None:
    if work.out_of_time:
        raise PermanentError(
            f"{placement.workload} could not be updated within the target's timeout of "
            f"{work.target.timeout_seconds} seconds."
        )


def marks_of(change_request: ChangeRequest) -> Marks:
    """Return the annotations that link a workload to its change request and release."""
    release = change_request.release
    return {
        ANNOTATION_CHANGE_REQUEST: change_request.label,
        ANNOTATION_RELEASE: release.version,
        ANNOTATION_DIGEST: release.content_digest,
    }
