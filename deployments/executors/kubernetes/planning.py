"""The plan step: record the live state and dry-run the change."""

from collections.abc import Callable, Sequence

from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.applying import marks_of
from deployments.executors.kubernetes.placement import Before, Placement
from deployments.executors.work import Work
from deployments.models import StepVerb
from releases.models import ChangeRequest


def begin(work: Work) -> None:
    """Start the plan step, so that later errors are attributed to it."""
    step = work.step(StepVerb.PLAN)
    if step.is_open:
        work.begin(step)


def plan(work: Work, cluster: ServingCluster, placements: Sequence[Placement]) -> None:
    """Record the live state and dry-run every workload before anything changes.

    The state is recorded only once, because a resumed deployment would see its own changes.
    """
    step = work.step(StepVerb.PLAN)
    if not step.is_open:
        return
    before, summary = try_out(cluster, placements, work.change_request, keep=work.keep)
    work.done(step, summary, keep_in_mind={"before": before})


def try_out(
    cluster: ServingCluster,
    placements: Sequence[Placement],
    change_request: ChangeRequest,
    *,
    keep: Callable[[], None],
) -> tuple[dict[str, Before], str]:
    """Read the live state and dry-run every workload. Return the state and a summary.

    Args:
        heartbeat: called between requests to renew the caller's lease.

    Raises:
        PermanentError, ClusterRejected: the change would be rejected.
        ClusterUnavailable: the cluster did not respond.
    """
    for namespace in {placement.workload.namespace for placement in placements}:
        cluster.require_sight(namespace)
    before: dict[str, Before] = {}
    for placement in placements:
        keep()
        before[placement.name] = placement.look(cluster)
    warnings: list[str] = []
    for placement in placements:
        keep()
        annotations = marks_of(change_request)
        warnings += placement.make(cluster, before[placement.name], annotations, dry_run=True)
    return before, _sentence(placements, before, warnings)


def before_of(work: Work) -> dict[str, Before]:
    """Return the recorded previous state by workload. Empty if the plan step never completed."""
    states: dict[str, Before] = work.step(StepVerb.PLAN).record.get("before", {})
    return states


def _sentence(
    placements: Sequence[Placement], before: dict[str, Before], warnings: Sequence[str]
) -> str:
    created = [placement.name for placement in placements if not before[placement.name]["exists"]]
    summary = "The cluster accepted the dry run."
    if created:
        summary += f" The deployment will create {', '.join(created)}."
    if warnings:
        summary += f" Warnings: {'; '.join(dict.fromkeys(warnings))}."
    return summary
