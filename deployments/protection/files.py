"""Keep the stored file usage of GitOps targets current when their settings or protection change."""

from contextlib import suppress
from dataclasses import replace
from typing import Final

from catalog.models import Environment
from catalog.protection.overlaps import Overlap
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.file_usage import FileUsage, get_usage, set_usage, store_usage
from deployments.executors.gitops.identity import find_branch_neighbors, limit_time
from deployments.executors.gitops.shared_files import BranchScan, describe_unreviewed_overlap
from deployments.executors.gitops.validation import KIND, lock_repository
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Target

_SAVE_SECONDS: Final = 8
_WORKER_SECONDS: Final = 120


def scan_before_saving(target: Target) -> None:
    """Set what a validated target reads, and update the stored targets on its branch."""
    if target.executor != KIND:
        return
    scan = BranchScan(limit_time(_SAVE_SECONDS), reads_clusters=False)
    neighbors, saved = find_branch_neighbors(target), _find_target(target.environment)
    is_same = saved is not None and _get_inputs(saved) == _get_inputs(target)
    if not is_same:
        set_usage(target, _build_initial_usage(target, saved, neighbors))
    if not neighbors:
        return
    if not is_same:  # first, because the time may not suffice for all
        with suppress(PermanentError, TransientError):
            set_usage(target, scan.read(target))
    stays = saved is not None and find_branch_neighbors(saved) == neighbors
    scan.update([saved, *neighbors] if saved and stays else neighbors)
    if saved:
        usage = get_usage(saved if is_same else target)
        set_usage(target, replace(usage, unreviewed=get_usage(saved).unreviewed))


def scan_environment(environment: Environment) -> None:
    """Update the targets on the environment's branch, as far as a web process can."""
    if (target := _find_target(environment)) and (neighbors := find_branch_neighbors(target)):
        lock_repository(Config.of(target))
        BranchScan(limit_time(_SAVE_SECONDS), reads_clusters=False).update([target, *neighbors])


def scan_project(project_id: int) -> None:
    """Update the targets on the branches of the project's protected environments. Runs in a worker."""
    scan = BranchScan(limit_time(_WORKER_SECONDS))
    for environment in Environment.objects.protected().filter(project=project_id):
        if (target := _find_target(environment)) and (neighbors := find_branch_neighbors(target)):
            scan.update([target, *neighbors])


def blocks_deployments(overlap: Overlap) -> bool:
    """Return whether an overlap of files stops its environment until it is reviewed."""
    return bool(describe_unreviewed_overlap(overlap.environment.target, overlap.other.target))


def accept_shared_files(reader: Environment, writer: Environment) -> None:
    target = Target.objects.select_for_update(no_key=True).get(environment=reader)
    usage = get_usage(target)
    unreviewed = [pk for pk in usage.unreviewed if pk != writer.pk]
    store_usage(target, replace(usage, unreviewed=unreviewed))


def _build_initial_usage(
    target: Target, saved: Target | None, neighbors: list[Target]
) -> FileUsage:
    if saved and _get_reconciler(saved) == _get_reconciler(target):
        old = get_usage(saved)
        return FileUsage(
            is_unknown=False, reconciler_paths=old.reconciler_paths, earlier=old.earlier
        )
    protected = [other.environment_id for other in neighbors if other.environment.protected]
    return FileUsage(is_unknown=False, earlier=protected if Config.of(target).reconciler else [])


def _find_target(environment: Environment) -> Target | None:
    targets = Target.objects.filter(environment=environment, executor=KIND)
    return targets.select_related("environment", "cluster").first()


def _get_reconciler(target: Target) -> tuple[object, ...]:
    config = Config.of(target)
    cluster_id = target.reconciler_cluster_id or target.cluster_id
    return config.url, config.branch, cluster_id, config.reconciler, config.reconciler_name


def _get_inputs(target: Target) -> tuple[object, ...]:
    config = Config.of(target)
    return *_get_reconciler(target), config.format, config.path, config.chart_path
