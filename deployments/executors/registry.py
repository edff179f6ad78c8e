"""Finds the executors: every folder here is one."""

from functools import cache

from common.plugins import load_subpackage_modules
from deployments import executors
from deployments.executors.fields import TargetField
from deployments.executors.port import Executor
from deployments.executors.unknown import UnknownExecutor
from deployments.models import Target


@cache
def known_executors() -> dict[str, Executor]:
    """Return every executor by its kind, in the order of lists."""
    found = [module.EXECUTOR for module in load_subpackage_modules(executors, "executor")]
    return {each.kind: each for each in sorted(found, key=lambda each: each.position)}


def executor_of(target: Target) -> Executor:
    """Return who does the work for this target."""
    return executor_named(target.executor)


def executor_named(kind: str) -> Executor:
    """Return the executor of a kind, also of one that this version does not have."""
    return known_executors().get(kind) or UnknownExecutor(kind)


def choices() -> list[tuple[str, str]]:
    """Return the kinds with their titles."""
    return [(each.kind, each.title) for each in known_executors().values()]


def target_fields() -> dict[str, TargetField]:
    """Return the fields of all targets by name. Executors may share one."""
    return {each.name: each for executor in known_executors().values() for each in executor.fields}
