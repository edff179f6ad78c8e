"""The deployment target's part of the approval statement."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import Environment
from deployments.executors.port import Document
from deployments.executors.registry import get_executor, get_executor_by_kind
from deployments.models import ModelBinding, Target
from deployments.models.target import find_target

NO_TARGET_EXECUTOR_KIND: Final = "none"
"""The executor value in the statement of an environment without a target."""


def get_statement_target(environment: Environment) -> Document:
    """Return the environment's target as canonical JSON: no floats, no secrets, no personal data.

    An environment without a target gets a placeholder, so that adding a target invalidates earlier
    approvals.
    """
    target = find_target(environment.pk)
    if target is None:
        return {"executor": NO_TARGET_EXECUTOR_KIND, "revision": 0}
    executor = get_executor(target)
    abilities = {"renders": executor.renders, "takes_values": executor.takes_values(target)}
    return {
        "executor": target.executor,
        "revision": target.revision,
        "timeout_seconds": target.timeout_seconds,
        **{name: True for name, is_set in abilities.items() if is_set},
        **executor.signed(target),
        **({"model_bindings": target.model_bindings} if target.model_bindings else {}),
    }


def takes_values(environment: Environment) -> bool:
    """Return whether the environment's target uses Helm values. No query if the target is loaded."""
    target: Target | None = getattr(environment, "target", None)
    return target is not None and get_executor(target).takes_values(target)


def pins_images(environment_id: int) -> bool:
    """Return whether the target deploys images by digest, instead of passing their URI on; one query."""
    target = find_target(environment_id)
    return target is not None and (
        get_executor(target).compares_digests or get_executor(target).renders
    )


def describe_signed_target(signed: Mapping[str, Any]) -> str:
    if signed["executor"] == NO_TARGET_EXECUTOR_KIND:
        return "no deployment target"
    variables = (ModelBinding(**fields) for fields in signed.get("model_bindings", ()))
    return get_executor_by_kind(signed["executor"]).signed_in_words(signed) + "".join(
        f"; {binding.artifact_name} is set in {binding.place}" for binding in variables
    )
