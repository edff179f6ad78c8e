"""Write the variables that are bound to models into plain manifests or a kustomization."""

from collections.abc import Callable, Iterable, Sequence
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
    earlier: list[Any]
    """The containers before it."""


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
                containers = get_list(pod, part)
                for position, container in enumerate(containers):
                    if get_text(container, "name") == binding.container:
                        return _Container(part, position, container, containers[:position])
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
    kustomization: dict[str, Any],
    variables: Sequence[BoundVariable],
    bindings: Sequence[ModelBinding],
    build: Callable[[dict[str, Any]], Sequence[Manifest]],
) -> dict[str, Any]:
    """Return a copy with one inline patch for each variable, so that a shared base is never edited.

    A patch depends on the order of the containers, which an earlier patch can have changed. So the
    patches of all ``bindings`` are written again, for the objects that ``build`` returns without them.
    """
    objects = build(kustomization)
    has_values = all(_read_value(objects, binding) == value for binding, value in variables)
    if has_values and not any(_names_removed_container(objects, binding) for binding in bindings):
        return kustomization
    patches = list(get_list(kustomization, "patches"))
    values = {}
    for binding in bindings:
        others = [row for row in patches if not _is_patch_for(row, binding)]
        if others != patches and (value := _read_value(objects, binding)) is not None:
            values[binding.place], patches = BoundVariable(binding, value), others
    values |= {variable.binding.place: variable for variable in variables}
    unpatched = build(
        kustomization | {"patches": patches, "patchesJson6902": []}
    )  # those run later
    for binding, value in values.values():
        container = require_container(unpatched, binding)
        # A kustomization's patches run before its own prefix and suffix are added.
        name = binding.workload.removeprefix(get_text(kustomization, "namePrefix"))
        name = name.removesuffix(get_text(kustomization, "nameSuffix"))
        body = "\n".join(format_block(_build_patch(binding, value, container)))
        target = {"kind": binding.workload_kind, "name": name}
        patches.append({"target": target, "patch": _get_heading(binding) + body})
        set_variable(container.spec, binding.env_var, value)
    return kustomization | {"patches": patches}


def _names_removed_container(objects: Sequence[Manifest], binding: ModelBinding) -> bool:
    """If the base drops a container that a patch names, only that name remains."""
    container = _find_container(objects, binding)
    return container is not None and any(list(item) == ["name"] for item in container.earlier)


def _get_heading(binding: ModelBinding) -> str:
    return f"# Set by Gatehouse: {binding.place}\n"


def has_json_patch(kustomization: dict[str, Any], bindings: Sequence[ModelBinding]) -> bool:
    """Return whether one of our patches names positions."""
    rollouts = [row for row in bindings if row.workload_kind == WorkloadKind.ROLLOUT]
    patches = get_list(kustomization, "patches")
    return any(_is_patch_for(entry, binding) for entry in patches for binding in rollouts)


def _is_patch_for(entry: Any, binding: ModelBinding) -> bool:
    return get_text(entry, "patch").startswith(_get_heading(binding))


def _read_value(objects: Sequence[Manifest], binding: ModelBinding) -> str | None:
    container = _find_container(objects, binding)
    entries = get_list(container.spec, "env") if container else []
    values = {get_text(entry, "name"): get_text(entry, "value") for entry in entries}
    return values.get(binding.env_var)


def _build_patch(binding: ModelBinding, value: str, container: _Container) -> Any:
    """Kustomize moves a merge patch's containers to the front, so the earlier ones are named too.

    A JSON patch would fail the build after most edits of the base's containers or variables.
    """
    kind = WorkloadKind(binding.workload_kind)
    variable = {"name": binding.env_var, "value": value}
    if kind is WorkloadKind.ROLLOUT:
        return _build_json_patch(binding, variable, container)
    patch = {
        "apiVersion": API_RESOURCES[kind].api_version,
        "kind": kind.value,
        "metadata": {"name": binding.workload},
    }
    earlier = [{"name": get_text(item, "name")} for item in container.earlier]
    own = {"name": binding.container, "env": [{**variable, "valueFrom": None}]}
    ensure_pod_template(kind, patch)["spec"] = {container.part: [*earlier, own]}
    return patch


def _build_json_patch(
    binding: ModelBinding, variable: dict[str, str], container: _Container
) -> list[dict[str, Any]]:
    """A merge patch would replace a custom resource's containers.

    The tests fail the build if the base changes so that the patch would overwrite something else.
    """
    template = "/".join(API_RESOURCES[WorkloadKind(binding.workload_kind)].template)
    path = f"/{template}/spec/{container.part}/{container.position}"
    is_container = {"op": "test", "path": f"{path}/name", "value": binding.container}
    if container.spec.get("env") is None:
        return [
            is_container,
            {"op": "test", "path": f"{path}/env", "value": None},
            {"op": "add", "path": f"{path}/env", "value": [variable]},
        ]
    names = [get_text(entry, "name") for entry in get_list(container.spec, "env")]
    if binding.env_var not in names:
        return [is_container, {"op": "add", "path": f"{path}/env/-", "value": variable}]
    entry = f"{path}/env/{names.index(binding.env_var)}"
    return [
        is_container,
        {"op": "test", "path": f"{entry}/name", "value": binding.env_var},
        {"op": "replace", "path": entry, "value": variable},
    ]
