"""The plan step: record the live state and dry-run the change."""

from collections.abc import Callable, Sequence

from deployments.clients.serving import ServingCluster
from deployments.executors.dry_run_message import DryRunMessage
from deployments.executors.kubernetes.apply_step import apply_workload
from deployments.executors.kubernetes.workload_deployer import PreviousState, WorkloadDeployer
from deployments.executors.work import Work
from deployments.models import StepType
from releases.models import ChangeRequest
from releases.models.target_warnings import TargetWarnings


def start_plan(work: Work) -> None:
    """Start the plan step, so that later errors are attributed to it."""
    step = work.step(StepType.PLAN)
    if step.is_open:
        work.begin(step)


def plan(work: Work, cluster: ServingCluster, placements: Sequence[WorkloadDeployer]) -> None:
    """Record the live state and dry-run every workload before anything changes.

    The state is recorded only once, because a resumed deployment would see its own changes.
    """
    step = work.step(StepType.PLAN)
    if not step.is_open:
        return
    before, summary = dry_run_workloads(
        cluster, placements, work.change_request, heartbeat=work.keep
    )
    work.done(step, summary, keep_in_mind={"before": before})


def dry_run_workloads(
    cluster: ServingCluster,
    placements: Sequence[WorkloadDeployer],
    change_request: ChangeRequest,
    *,
    heartbeat: Callable[[], None],
) -> tuple[dict[str, PreviousState], DryRunMessage]:
    """Read the live state and dry-run every workload. Return the state and a summary.

    Args:
        heartbeat: called between requests to renew the caller's lease.

    Raises:
        PermanentError, ClusterRejected: the change would be rejected.
        ClusterUnavailable: the cluster did not respond.
    """
    for namespace in {placement.workload.namespace for placement in placements}:
        cluster.require_read_access(namespace)
    before: dict[str, PreviousState] = {}
    for placement in placements:
        heartbeat()
        before[placement.name] = placement.read_state(cluster)
    warnings: list[str] = []
    for placement in placements:
        heartbeat()
        warnings += apply_workload(
            cluster, placement, before[placement.name], change_request, dry_run=True
        )
    summary = _format_summary(placements, before, warnings)
    return before, DryRunMessage(summary, TargetWarnings(has_cluster_warnings=bool(warnings)))


def get_previous_states(work: Work) -> dict[str, PreviousState]:
    """Return the recorded previous state by workload. Empty if the plan step never completed."""
    states: dict[str, PreviousState] = work.step(StepType.PLAN).record.get("before", {})
    return states


def _format_summary(
    placements: Sequence[WorkloadDeployer],
    before: dict[str, PreviousState],
    warnings: Sequence[str],
) -> str:
    created = [placement.name for placement in placements if not before[placement.name]["exists"]]
    summary = "The cluster accepted the dry run."
    if created:
        summary += f" The deployment will create {', '.join(created)}."
    if warnings:
        summary += f" Warnings: {'; '.join(dict.fromkeys(warnings))}."
    return summary
