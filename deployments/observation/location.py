"""The cluster location that the watcher observes for a target."""

from typing import Final

from deployments.executors.registry import get_executor
from deployments.executors.selectors import SELECTOR_FIELD
from deployments.models import Target

NOT_WATCHED_MESSAGE: Final = (
    "This environment is not watched: it is retired, or it has no cluster and no snapshot source."
)


def get_watched_location(target: Target | None) -> tuple[int, str, str] | None:
    """Return the cluster ID, namespace and selector that the watcher follows for the target, if any.

    A polled target's location is its kind and description.
    """
    if target is not None and (executor := get_executor(target)).is_polled:
        return target.cluster_id or 0, executor.kind, executor.in_words(target)
    if target is None or target.cluster_id is None:
        return None
    return target.cluster_id, target.namespace, SELECTOR_FIELD.of(target)


def is_observed(target: Target | None) -> bool:
    """Return whether the target is watched or polled, or has snapshot sources."""
    return target is not None and bool(target.reported_until or get_watched_location(target))


def accepts_snapshots(target: Target | None) -> bool:
    """What Gatehouse reads itself is never replaced by a report."""
    return target is not None and get_watched_location(target) is None
