"""Bind images to workloads from the wizard."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from django import forms

from catalog.errors import InvalidInput
from catalog.models import Artifact, User
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.registry import get_executor
from deployments.models import Target
from portal.setup.state import SetupState


class Workload(NamedTuple):
    """A container of a Deployment."""

    name: str
    container: str


def build_workload_field(state: SetupState, *images: str, label: str) -> forms.CharField:
    """Return a ``deployment/container`` field, prefilled with a workload that runs each image."""
    return forms.CharField(
        label=label,
        initial=", ".join(_find_running_workload(state, name) or f"{name}/app" for name in images),
        help_text="Format: deployment/container. The Deployment is created if it does not exist.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )


def parse_workload(field: str, value: str) -> Workload:
    """Split ``deployment/container``.

    Raises:
        InvalidInput: a part is missing.
    """
    name, _, container = value.partition("/")
    if not name or not container:
        raise InvalidInput.for_field(
            field, "Enter the workload as deployment/container, such as api/app."
        )
    return Workload(name, container)


def bind_image(target: Target, image: Artifact, workload: Workload, *, by: User) -> None:
    """Bind the image. An existing workload is adopted, since the user has just named it."""
    exists = any((row["name"], row["container"]) == workload for row in _list_containers(target))
    spec = BindingSpec(workload=workload.name, container=workload.container, adopt=exists)
    add_binding(target.environment, image, spec, by=by)


def binds_workloads(target: Target) -> bool:
    """Return whether images need a binding in this target."""
    return get_executor(target).binds_workloads


def list_binding_targets(state: SetupState) -> list[Target]:
    """Return the targets in which images need a binding. An open import brings its own."""
    importing = {pk for pk, request in state.imports.items() if not request.is_final}
    return [
        row for row in filter(binds_workloads, state.targets) if row.environment_id not in importing
    ]


def find_unbound_images(state: SetupState) -> Iterator[tuple[Target, Artifact]]:
    """Yield each target with each image that has no binding there."""
    for target in list_binding_targets(state):
        bound = set(target.bindings.values_list("artifact", flat=True))
        yield from ((target, image) for image in state.built_images if image.pk not in bound)


def _list_containers(target: Target) -> Sequence[Mapping[str, str]]:
    """Return the containers that the target's last connection test found."""
    test = getattr(target, "last_test", None)
    return test.workloads if test else ()


def _find_running_workload(state: SetupState, image: str) -> str:
    for target in state.targets:
        for row in _list_containers(target):
            name = row["image"].partition("@")[0].rpartition("/")[2].partition(":")[0]
            if image in (name, row["name"]):
                return f"{row['name']}/{row['container']}"
    return ""
