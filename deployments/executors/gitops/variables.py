"""Write the variables that are bound to models into plain manifests or a kustomization."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from deployments.clients.api_resources import API_RESOURCES, ensure_pod_template, get_pod_template
from deployments.clients.cluster import WorkloadKind
from deployments.clients.container_settings import set_variable
from deployments.delivery.references import BoundVariable
from deployments.executors.gitops.object_fields import get_list, get_text
from deployments.executors.gitops.yaml_text import format_block
from deployments.executors.port import PermanentError
from deployments.models import ModelBinding
from deployments.rendering import Manifest


class _Container(NamedTuple):
    part: str
    position: int
    spec: dict[str, Any]


def _find_container(documents: Iterable[Any], binding: ModelBinding) -> _Container | None:
    for document in documents:
        if found := _find_container(get_list(document, "items"), binding):  # in a List
            return found
        identity = get_text(document, "kind"), get_text(document, "metadata", "name")
        if identity != (binding.workload_kind, binding.workload):
            continue
        with suppress(AttributeError):  # not a valid workload
            pod = get_pod_template(WorkloadKind(binding.workload_kind), document).get("spec")
            for part in ("containers", "initContainers"):
                for position, container in enumerate(get_list(pod, part)):
                    if get_text(container, "name") == binding.container:
                        return _Container(part, position, container)
    return None


def require_container(objects: Sequence[Manifest], binding: ModelBinding) -> _Container:
    """Raise PermanentError if the objects lack the bound container."""
    if container := _find_container(objects, binding):
        return container
    raise PermanentError(
        f"The manifests have no {binding.workload_kind} {binding.workload} with a container "
        f"{binding.container}. Correct the binding of {binding.artifact_name}."
    )


def set_variables(documents: list[Any], variables: Sequence[BoundVariable]) -> list[Any]:
    """Change the documents of one file, and return them."""
    for binding, value in variables:
        if container := _find_container(documents, binding):
            set_variable(container.spec, binding.env_var, value)
    return documents


def patch_kustomization(
    kustomization: dict[str, Any], variables: Sequence[BoundVariable], objects: Sequence[Manifest]
) -> dict[str, Any]:
    """Return a copy with one inline patch for each variable, so that a shared base is never edited."""
    patches = list(get_list(kustomization, "patches"))
    for binding, value in variables:
        container = require_container(objects, binding)
        if {"name": binding.env_var, "value": value} in get_list(container.spec, "env"):
            continue
        # A kustomization's patches run before its own prefix and suffix are added.
        name = binding.workload.removeprefix(get_text(kustomization, "namePrefix"))
        name = name.removesuffix(get_text(kustomization, "nameSuffix"))
        heading = f"# Set by Gatehouse: {binding.place}\n"
        body = "\n".join(format_block(_build_patch(binding, value, container)))
        entry = {"target": {"kind": binding.workload_kind, "name": name}, "patch": heading + body}
        patches = [row for row in patches if not get_text(row, "patch").startswith(heading)]
        patches.append(entry)
    return kustomization | ({"patches": patches} if patches else {})


def _build_patch(binding: ModelBinding, value: str, container: _Container) -> Any:
    kind = WorkloadKind(binding.workload_kind)
    variable = {"name": binding.env_var, "value": value}
    if kind is WorkloadKind.ROLLOUT or (container.part == "initContainers" and container.position):
        return _build_json_patch(binding, variable, container)
    patch = {
        "apiVersion": API_RESOURCES[kind].api_version,
        "kind": kind.value,
        "metadata": {"name": binding.workload},
    }
    ensure_pod_template(kind, patch)["spec"] = {
        container.part: [{"name": binding.container, "env": [{**variable, "valueFrom": None}]}]
    }
    return patch


def _build_json_patch(
    binding: ModelBinding, variable: dict[str, str], container: _Container
) -> list[dict[str, Any]]:
    """A merge patch would replace a custom resource's containers, and run an init container first."""
    names = [get_text(entry, "name") for entry in get_list(container.spec, "env")]
    if binding.env_var not in names:
        raise PermanentError(f"Add the variable {binding.place} to its manifest first.")
    template = "/".join(API_RESOURCES[WorkloadKind(binding.workload_kind)].template)
    path = (
        f"/{template}/spec/{container.part}/{container.position}/env/{names.index(binding.env_var)}"
    )
    return [
        {"op": "test", "path": f"{path}/name", "value": binding.env_var},
        {"op": "replace", "path": path, "value": variable},
    ]
