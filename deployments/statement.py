"""The deployment target's part of the approval statement.

``releases`` may not import this app, so it loads the function from ``settings.STATEMENT_TARGET``.
"""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import Environment
from deployments.executors.port import Document
from deployments.executors.registry import executor_named, executor_of
from deployments.models import Target

NONE: Final = "none"
"""The executor value in the statement of an environment without a target."""


def target_of(environment: Environment) -> Document:
    """Return the environment's target as canonical JSON: no floats, no secrets, no personal data.

    An environment without a target gets a placeholder, so that adding a target invalidates earlier
    approvals.
    """
    target = (
        Target.objects.filter(environment=environment)
        .select_related("cluster")
        .prefetch_related("bindings__artifact")
        .first()
    )
    if target is None:
        return {"executor": NONE, "revision": 0}
    return {
        "executor": target.executor,
        "revision": target.revision,
        "timeout_seconds": target.timeout_seconds,
        **executor_of(target).signed(target),
    }


def in_words(signed: Mapping[str, Any]) -> str:
    """Describe the target in an approval statement of any age."""
    if signed["executor"] == NONE:
        return "no deployment target"
    return executor_named(signed["executor"]).signed_in_words(signed)
