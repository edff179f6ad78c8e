"""Bind images to workloads from the wizard."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from django import forms

from catalog.errors import InvalidInput
from catalog.models import Artifact, ArtifactKind, User
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.executors.fields import PLAIN_TEXT
from deployments.executors.registry import executor_of
from deployments.models import Target
from portal.set_up.situation import Situation


class Workload(NamedTuple):
    """A container of a Deployment."""

    name: str
    container: str


def workload_field(here: Situation, image: str, *, label: str) -> forms.CharField:
    """Return the field for ``deployment/container``, prefilled with one that runs the image already."""
    return forms.CharField(
        label=label,
        max_length=127,
        initial=_find_running(here, image) or f"{image}/app",
        help_text="Deployment and container. One that is missing is created.",
        widget=forms.TextInput(attrs=PLAIN_TEXT),
    )


def parse_workload(field: str, value: str) -> Workload:
    """Split ``deployment/container``.

    Raises:
        InvalidInput: a part is missing.
    """
    name, _, container = value.partition("/")
    if not name or not container:
        raise InvalidInput.of(field, "Write the Deployment, a slash and the container.")
    return Workload(name, container)


def bind(target: Target, image: Artifact, workload: Workload, *, by: User) -> None:
    """Bind the image. An existing workload is adopted, since the user has just named it."""
    exists = any((row["name"], row["container"]) == workload for row in _list_containers(target))
    spec = BindingSpec(workload=workload.name, container=workload.container, adopt=exists)
    add_binding(target.environment, image, spec, by=by)


def binds_workloads(target: Target) -> bool:
    """Return whether images need a binding in this target."""
    return executor_of(target).binds_workloads


def unbound(here: Situation) -> Iterator[tuple[Target, Artifact]]:
    """Yield each target with each image that has no binding there."""
    images = here.project.artifacts.filter(kind=ArtifactKind.IMAGE).order_by("name")
    for target in filter(binds_workloads, here.targets):
        bound = set(target.bindings.values_list("artifact", flat=True))
        yield from ((target, image) for image in images if image.pk not in bound)


def _list_containers(target: Target) -> Sequence[Mapping[str, str]]:
    """Return the containers that the target's last connection test found."""
    test = getattr(target, "last_test", None)
    return test.workloads if test else ()


def _find_running(here: Situation, image: str) -> str:
    for target in here.targets:
        for row in _list_containers(target):
            name = row["image"].partition("@")[0].rpartition("/")[2].partition(":")[0]
            if image in (name, row["name"]):
                return f"{row['name']}/{row['container']}"
    return ""
