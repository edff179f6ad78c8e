"""Check which targets on a branch read each other's files. Any commit can change that."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from catalog.protection.paths import intersect_paths
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.file_usage import FileUsage, get_usage, get_writes, store_usage
from deployments.executors.gitops.git import Clone, Tree, open_clone
from deployments.executors.gitops.helm_object import HelmObject
from deployments.executors.gitops.identity import find_branch_neighbors
from deployments.executors.gitops.layout import Layout
from deployments.executors.gitops.object_paths import find_references
from deployments.executors.gitops.reads import find_reads
from deployments.executors.gitops.sources import ReconcilerMissing, Sources, read_reconciler
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Cluster, Target
from deployments.rendering import RenderError


class BranchScan:
    """Determines what targets read. Each address is fetched once, because a fork has other files."""

    def __init__(self, heartbeat: Callable[[], None], *, reads_clusters: bool = True) -> None:
        self._heartbeat, self._reads_clusters = heartbeat, reads_clusters
        self._trees: dict[tuple[str, str], tuple[str, Tree]] = {}
        self._unavailable_clusters: set[Cluster | None] = set()

    def add_commit(self, config: Config, clone: Clone, commit: str) -> None:
        self._trees[config.url, config.branch] = commit, clone.read_tree(commit)

    def update(self, targets: Sequence[Target]) -> None:
        """Store what the targets of a branch read. Skip those whose repository cannot be fetched."""
        for target in targets:
            with suppress(PermanentError, TransientError):
                record_usage(target, self.read(target), targets)

    def read(self, target: Target) -> FileUsage:
        """Return the current usage.

        Raises:
            PermanentError, TransientError: the repository cannot be fetched.
        """
        self._heartbeat()
        config, usage = Config.of(target), get_usage(target)
        if (config.url, config.branch) not in self._trees:
            with open_clone(config.get_remote(), self._heartbeat) as clone:
                self.add_commit(config, clone, clone.fetch(config.branch))
        commit, tree = self._trees[config.url, config.branch]
        layout = HelmObject(tree, Sources(config))
        try:
            paths = self._find_reconciler_paths(layout, usage)
            if paths is None and (usage.is_unknown or self._reads_clusters):
                return replace(usage, is_unknown=True)
            is_same = (commit, paths) == (usage.commit, usage.reconciler_paths)
            reads = usage.reads if is_same else find_reads(layout, paths or [])
        except PermanentError, RenderError:
            return replace(usage, is_unknown=True)
        return replace(usage, reads=reads, commit=commit, reconciler_paths=paths, is_unknown=False)

    def _find_reconciler_paths(self, layout: Layout, usage: FileUsage) -> list[str] | None:
        """During an outage the last paths apply, so that one cluster does not stop the whole branch."""
        config = layout.config
        if not config.reconciler:
            return []
        if self._reads_clusters and config.reconciler_cluster not in self._unavailable_clusters:
            try:
                references = find_references(read_reconciler(config), layout, is_reconciler=True)
                return sorted({item.path for item in references if item.is_applied})
            except ReconcilerMissing:
                return []
            except TransientError:
                self._unavailable_clusters.add(config.reconciler_cluster)
        return usage.reconciler_paths


def record_usage(reader: Target, usage: FileUsage, writers: Sequence[Target]) -> None:
    """Store the usage. An overlap that begins while the reader is protected is unreviewed."""
    old = get_usage(reader)
    unreviewed = sorted(
        writer.environment_id
        for writer in writers
        if reader.environment.protected
        and writer != reader
        and _writes_to(writer, usage.possible_reads)
        and (writer.environment_id in old.unreviewed or not _writes_to(writer, old.possible_reads))
    )
    earlier = [pk for pk in old.earlier if pk in unreviewed or usage.reconciler_paths is None]
    store_usage(reader, replace(usage, unreviewed=unreviewed, earlier=earlier))


def require_reviewed_files(
    config: Config, clone: Clone, tip: str, *, is_recovery: bool, is_rollback: bool = False
) -> None:
    """Reject a commit that could change a protected environment whose reviewer has not agreed.

    Args:
        is_recovery: judge by the last known reads where the current ones cannot be determined.
        is_rollback: for a protected environment, ignore others that began to read its files, so that
            their commits cannot prevent its recovery. Anyone could prepare an unprotected one's past.

    Raises:
        PermanentError: it could. The message names no other environment or its paths.
    """
    target = config.target
    neighbors = find_branch_neighbors(target)
    if not (protected := [other for other in neighbors if other.environment.protected]):
        return
    target.refresh_from_db(fields=["repository_history"])
    scan = BranchScan(clone.heartbeat)
    scan.add_commit(config, clone, tip)
    for reader in (target, *protected):
        try:
            usage = scan.read(reader)
        except PermanentError, TransientError:
            usage = replace(get_usage(reader), is_unknown=True)
        record_usage(reader, usage, [target, *neighbors])
    for other in protected:
        is_lenient = is_recovery or other.environment.retired_at is not None
        problem = (
            _describe_own_reads(target, other)
            if is_rollback and target.environment.protected
            else describe_unreviewed_overlap(target, other, ignore_unknown=is_lenient)
        )
        if problem:
            raise PermanentError(
                f"{problem} Correct that, or save this environment's deployment target again to ask "
                "the protected environment's reviewer."
            )


def describe_unreviewed_overlap(
    target: Target, other: Target, *, ignore_unknown: bool = False
) -> str:
    """Return why the target cannot deploy until a reviewer of the other agrees, or an empty string."""
    theirs, config = get_usage(other), Config.of(target)
    if target.environment_id in set(theirs.unreviewed) - set(theirs.earlier):
        place = f"{config.path} on branch {config.branch}"
        if _writes_to(target, theirs.reads):
            return f"Another, protected environment now reads {place}."
        if not ignore_unknown:
            return (
                f"Another, protected environment may read {place}, because its manifests or its "
                "reconciler cannot be read."
            )
    return _describe_own_reads(target, other)


def _describe_own_reads(target: Target, other: Target) -> str:
    ours = get_usage(target)
    is_waiting = other.environment_id in set(ours.unreviewed) & set(ours.earlier)
    if is_waiting and _writes_to(other, ours.reads):
        return "The reconciler reads files that another, protected environment writes."
    return ""


def _writes_to(writer: Target, paths: Sequence[str]) -> bool:
    return bool(intersect_paths(get_writes(Config.of(writer)), paths))
