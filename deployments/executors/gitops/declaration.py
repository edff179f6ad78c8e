"""An object that tells a controller to install a chart."""

import re
from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from deployments.executors.gitops.layout import Layout, naming_errors
from deployments.executors.gitops.object_fields import get_text
from deployments.executors.gitops.yaml_editor import load_documents
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest
from deployments.rendering.chart_values import Values


@dataclass(frozen=True)
class ChartSource:
    """A directory of this repository, or a chart's URL with a version, a range or a digest."""

    directory: str = ""
    url: str = ""
    version: str = ""


@dataclass(frozen=True, kw_only=True)
class Installation:
    """How the controller runs Helm.

    Attributes:
        omitted: what the controller also reads, but the repository does not have.
        post_renderers: kustomizations that are applied to the result, without ``resources``.
        options: further arguments of ``render_chart``.
    """

    name: str
    namespace: str
    values: Values
    omitted: Sequence[str] = ()
    post_renderers: Sequence[dict[str, Any]] = ()
    post_renders_hooks: bool = True
    options: dict[str, Any] = field(default_factory=dict)


class Declaration(ABC):
    """A HelmRelease or an Application, or a patch of one."""

    kind: ClassVar[str]
    group: ClassVar[str]

    def __init__(self, manifest: Manifest) -> None:
        self.manifest = manifest
        self.name = get_text(manifest, "metadata", "name")
        self.namespace = get_text(manifest, "metadata", "namespace")

    def __str__(self) -> str:
        return f"{self.kind} {self.name[:100]}"

    @classmethod
    def describes(cls, document: Any) -> bool:
        group = get_text(document, "apiVersion").partition("/")[0]
        return (group, get_text(document, "kind")) == (cls.group, cls.kind)

    @property
    def has_chart(self) -> bool:
        return True

    @abstractmethod
    def read_values(self) -> Values:
        """Return the values that are written in the object."""

    @abstractmethod
    def with_values(self, values: Values) -> Manifest:
        """Return a copy of the object with other values."""

    @abstractmethod
    def without_values(self) -> Manifest:
        """Return a copy of the object without the fields that hold values."""

    def inherit(self, built: Declaration) -> Manifest:
        """Return this patch with the values of the base that it would replace, not merge with."""
        return self.manifest

    @abstractmethod
    def find_chart(self, layout: Layout, objects: Sequence[Manifest]) -> ChartSource:
        """Raise ``PermanentError`` if the chart cannot be located."""

    def read_chart_values(self, layout: Layout, chart: dict[str, bytes]) -> Values | None:
        """Return what replaces the chart's ``values.yaml``, if anything does."""
        return None

    @abstractmethod
    def read_installation(
        self, layout: Layout, objects: Sequence[Manifest], chart: dict[str, bytes]
    ) -> Installation:
        """``chart`` has the chart's files."""

    def unreachable(self, problem: str) -> PermanentError:
        return PermanentError(
            f"The chart of {self} cannot be read, because {problem}. Copy the chart into the "
            "repository, and enter its directory as the target's chart directory."
        )


def is_same_repository(first: str, second: str) -> bool:
    """Compare owner and name, because controllers often clone with SSH, from another host name."""
    names = [
        re.split("[/:]", url.lower().rstrip("/").removesuffix(".git")) for url in (first, second)
    ]
    return names[0][-2:] == names[1][-2:]


def parse_values(name: str, content: bytes) -> Values:
    with naming_errors(name):
        values: Any = next(iter(load_documents(content)), {})
    if not isinstance(values, dict):
        raise PermanentError(f"{name} must contain one YAML mapping.")
    return values
