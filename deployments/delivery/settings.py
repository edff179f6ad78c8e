"""The settings of Kubernetes objects that can name a model: variables, arguments and configuration."""

import base64
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple, Self

from deployments.clients.api_resources import API_RESOURCES, get_pod_template
from deployments.clients.cluster import WorkloadKind
from deployments.clients.container_settings import get_variable_path, read_container_settings
from deployments.models import ModelBinding
from deployments.rendering.comparison import index_fields, printable

CONTAINER_KINDS: Final = frozenset(WorkloadKind) - {WorkloadKind.INFERENCE_SERVICE}
_CONTAINER_PATH: Final = re.compile(r"containers\[([^]]*)\]\.(?:env\[(.*)\]\.value|(\w+))")


class Location(NamedTuple):
    """One setting of an object."""

    kind: str
    name: str
    path: str

    @classmethod
    def of(cls, binding: ModelBinding) -> Self:
        path = get_variable_path(binding.container, binding.env_var)
        return cls(binding.workload_kind, binding.workload, path)

    @property
    def container(self) -> str:
        """Empty unless the setting is in a pod template, where a change replaces the pods."""
        match = _CONTAINER_PATH.fullmatch(self.path)
        return match[1] if match else ""

    @property
    def variable(self) -> str:
        match = _CONTAINER_PATH.fullmatch(self.path)
        return (match and match[2]) or ""

    @property
    def setting(self) -> str:
        """The path as display text, such as ``server/MODEL_URI``."""
        match = _CONTAINER_PATH.fullmatch(self.path)
        return f"{match[1]}/{match[2] or match[3]}" if match else self.path

    def __str__(self) -> str:
        return printable(f"{self.name}/{self.setting}", 200)


Settings = Mapping[Location, str]
"""The values can be secrets. Only the references that are found in them may be shown."""


def read_settings(objects: Iterable[Mapping[str, Any]]) -> dict[Location, str]:
    """Return the settings of manifests or live objects. Labels and annotations load nothing."""
    settings: dict[Location, str] = {}
    for item in objects:
        kind, name = item["kind"], str(item["metadata"].get("name", ""))
        with suppress(AttributeError, KeyError, TypeError):  # invalid, so the cluster rejects it
            settings |= {Location(kind, name, path): text for path, text in _read_object(item)}
    return settings


def _read_object(item: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    kind = item["kind"]
    if kind in CONTAINER_KINDS and item["apiVersion"] == API_RESOURCES[kind].api_version:
        pod = get_pod_template(kind, dict(item)).get("spec") or {}
        yield from read_container_settings(pod).items()
        return
    for path, value in index_fields(item):
        if not isinstance(value, str) or "metadata" in path:
            continue
        if (kind, path[0]) == ("Secret", "data"):
            with suppress(ValueError):
                yield ".".join(path), base64.b64decode(value).decode()
        else:
            yield ".".join(path), value
