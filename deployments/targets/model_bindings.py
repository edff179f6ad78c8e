"""Validate and store the bindings of models and prompts to variables."""

import re
from dataclasses import asdict, replace
from typing import Final

from catalog.db.validation import check_fields
from catalog.errors import AlreadyExists
from common.db.raw_sql import fetch_rows
from deployments.delivery.settings import CONTAINER_KINDS
from deployments.errors import InvalidTarget
from deployments.executors.registry import get_executor
from deployments.models import ModelBinding, ReferenceForm, Target, WorkloadBinding

MAX_VARIABLE_LENGTH: Final = 63
_VARIABLE: Final = re.compile(r"[-._a-zA-Z][-._a-zA-Z0-9]*")
"""``IsEnvVarName`` in k8s.io/apimachinery/pkg/util/validation."""
_NEXT_ID_SQL: Final = "SELECT nextval(pg_get_serial_sequence('deployments_workloadbinding', 'id'))"


def check_model_binding(binding: ModelBinding, target: Target) -> None:
    """Raise InvalidTarget, InvalidInput or AlreadyExists unless the target can have the binding."""
    executor = get_executor(target)
    if executor.takes_values(target):
        raise InvalidTarget.for_field(
            "env_var",
            "The chart sets this target's variables. Edit the target, and enter the Helm value "
            f"for {binding.artifact_name} under Model values (model_values).",
        )
    if executor.is_polled or binding.workload_kind not in CONTAINER_KINDS:
        owner = f"{executor.title} target" if executor.is_polled else binding.workload_kind
        raise InvalidTarget.for_field("env_var", f"This {owner} has no container variables.")
    if not binding.container:
        raise InvalidTarget.for_field("container", "Enter the name of the variable's container.")
    check_fields(
        WorkloadBinding(workload=binding.workload, container=binding.container),
        "workload",
        "container",
    )
    if len(binding.env_var) > MAX_VARIABLE_LENGTH or not _VARIABLE.fullmatch(binding.env_var):
        raise InvalidTarget.for_field(
            "env_var",
            f"Enter the name of the variable that selects {binding.artifact_name}, such as MODEL_URI.",
        )
    if binding.reference not in ReferenceForm.values:
        raise InvalidTarget.for_field("reference", f"Use one of {', '.join(ReferenceForm.values)}.")
    if any(other.place == binding.place for other in target.get_model_bindings()):
        raise AlreadyExists(
            f"{binding.place} is already bound to an artifact. Remove that binding first.",
        )


def save_model_binding(binding: ModelBinding, target: Target) -> ModelBinding:
    """Add the binding to a locked target. Both kinds of binding share their routes, and so their IDs."""
    binding = replace(binding, pk=fetch_rows(_NEXT_ID_SQL, [])[0][0])
    target.model_bindings.append(asdict(binding))
    target.save(update_fields=["model_bindings"])
    return binding


def delete_model_binding(binding: ModelBinding, target: Target) -> None:
    target.model_bindings.remove(asdict(binding))
    target.save(update_fields=["model_bindings"])
