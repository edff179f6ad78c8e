"""Tell the cluster what to run."""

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
from deployments.executors.port import DefiniteNo
from deployments.executors.work import Work
from deployments.models import StepVerb
from releases.models import ChangeRequest


def apply(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> None:
    """Apply to every workload. The same apply again changes nothing, so a second worker may repeat it.

    Raises:
        DefiniteNo: the time was over before every workload was told.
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
        except ClusterRefused as refusal:
            if is_first and (is_only or not may_pass(work, refusal)):
                # Else it is tried again, or an earlier call may have arrived, and is put back.
                work.failed(step, refusal.sentence)
            raise
        work.done(
            step,
            f"{placement.name} was told to run {placement.words}.",
            event=DeploymentEvent.APPLIED,
            workload=str(placement.workload),
            images=placement.words,
        )


def _refuse_late(work: Work, placement: Placement) -> None:
    if work.out_of_time:
        raise DefiniteNo(
            f"{placement.workload} could not be told within {work.target.timeout_seconds} seconds, which the "
            "target allows."
        )


def marks_of(change_request: ChangeRequest) -> Marks:
    """Return what we write on a workload, so that it says by which change request it runs."""
    release = change_request.release
    return {
        ANNOTATION_CHANGE_REQUEST: change_request.label,
        ANNOTATION_RELEASE: release.version,
        ANNOTATION_DIGEST: release.content_digest,
    }
