"""Discover the executors in this package's subpackages."""

from functools import cache

from common.plugins import load_subpackage_modules
from deployments import executors
from deployments.executors.fields import TargetField
from deployments.executors.port import Executor
from deployments.executors.unknown import UnknownExecutor
from deployments.models import Target


@cache
def get_executors() -> dict[str, Executor]:
    """Return the executors by kind, in display order."""
    loaded = [module.EXECUTOR for module in load_subpackage_modules(executors, "executor")]
    return {
        executor.kind: executor
        for executor in sorted(loaded, key=lambda executor: executor.position)
    }


def get_executor(target: Target) -> Executor:
    return get_executor_by_kind(target.executor)


def get_executor_by_kind(kind: str) -> Executor:
    """Return the executor for a kind, or a placeholder if it is not installed."""
    return get_executors().get(kind) or UnknownExecutor(kind)


def get_executor_choices() -> list[tuple[str, str]]:
    """Return ``(kind, title)`` pairs for a choice field."""
    return [(executor.kind, executor.title) for executor in get_executors().values()]


def target_fields() -> dict[str, TargetField]:
    """Return the fields of all executors by name. Executors may share a field."""
    return {field.name: field for executor in get_executors().values() for field in executor.fields}
