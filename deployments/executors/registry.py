"""Discover the executors in this package's subpackages."""

from functools import cache

from common.plugins import load_subpackage_modules
from deployments import executors
from deployments.executors.fields import TargetField
from deployments.executors.port import Executor
from deployments.executors.unknown import UnknownExecutor
from deployments.models import Target


@cache
def known_executors() -> dict[str, Executor]:
    """Return the executors by kind, in display order."""
    loaded = [module.EXECUTOR for module in load_subpackage_modules(executors, "executor")]
    return {
        executor.kind: executor
        for executor in sorted(loaded, key=lambda executor: executor.position)
    }


def executor_of(target: Target) -> Executor:
    """Return the target's executor."""
    return executor_named(target.executor)


def executor_named(kind: str) -> Executor:
    """Return the executor for a kind, or a placeholder if it is not installed."""
    return known_executors().get(kind) or UnknownExecutor(kind)


def choices() -> list[tuple[str, str]]:
    """Return ``(kind, title)`` pairs for a choice field."""
    return [(executor.kind, executor.title) for executor in known_executors().values()]


def target_fields() -> dict[str, TargetField]:
    """Return the fields of all executors by name. Executors may share a field."""
    return {
        field.name: field for executor in known_executors().values() for field in executor.fields
    }
