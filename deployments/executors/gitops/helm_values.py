"""Edit Helm values, wherever a layout keeps them, and the layout that has them in a values file."""

import io
import json
import posixpath
import tarfile
from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.executors.gitops.git import Tree
from deployments.executors.gitops.layout import Files, Layout, join_path
from deployments.executors.gitops.sources import Sources
from deployments.executors.image_slots import find_slots, get_value
from deployments.executors.model_values import ModelValues
from deployments.executors.pinning import Chart, Pins, find_pins
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, Rendering, render_chart
from deployments.rendering.chart_values import Values, merge_values, read_default_values

Pin = Callable[[Mapping[str, Any]], Values]


class HelmLayout(Layout):
    """A layout in which a request can replace the values."""

    def __init__(self, tree: Tree, sources: Sources) -> None:
        super().__init__(tree, sources)
        self._pins: dict[str, Pin] = {}

    @abstractmethod
    def read_values(self) -> Values:
        """Return the values that a request replaces."""

    @abstractmethod
    def write_values(self, values: Values) -> dict[str, bytes]:
        """Return the changed files."""

    @abstractmethod
    def read_defaults(self) -> Values:
        """Return the values that apply if these do not set them."""

    def edit(self, versions: Sequence[ArtifactVersion], values: Values | None) -> dict[str, bytes]:
        values = self.read_values() if values is None else values
        return self.write_values(self._get_pin(versions, values)(values))

    def compare(self, versions: Sequence[ArtifactVersion], values: Values | None) -> Rendering:
        current = self.read_values()
        wanted = current if values is None else values
        pin = self._get_pin(versions, wanted)
        rendering = Rendering(
            before=self.objects,
            after=self._render_values(pin(wanted)),
            with_values=lambda other: self._render_values(pin(other)),
            previous_values=current,
            pin=pin,
        )
        return ModelValues.load(versions, self.config.target).describe(
            rendering,
            values,
            lambda other: self._render_values(other.apply(pin(wanted), self.read_defaults())),
        )

    def _render_values(self, values: Values) -> list[Manifest]:
        return self.render({**self.tree.files, **self.write_values(values)})

    def _render_for_pinning(self, values: Values) -> list[Manifest]:
        """Return the objects in which a digest may change only image references."""
        return self._render_values(values)

    def _get_pin(self, versions: Sequence[ArtifactVersion], values: Values) -> Pin:
        key = json.dumps([[version.pk for version in versions], values])
        if key not in self._pins:
            images = [item for item in versions if item.artifact.kind == ArtifactKind.IMAGE]
            chart = Chart(self.read_defaults(), self._render_for_pinning)
            kept = self._find_omitted_images(images, values, chart.defaults)
            target = self.config.target
            models = ModelValues.load(versions, target)

            def complete(other: Mapping[str, Any]) -> Values:
                return models.apply(kept.apply(other), chart.defaults)

            pins = find_pins(complete(values), images, target, chart=chart, before=self.objects)
            self._pins[key] = lambda other: pins.apply(complete(other))
        return self._pins[key]

    def _find_omitted_images(
        self, images: Sequence[ArtifactVersion], values: Values, defaults: Values
    ) -> Pins:
        """Keep the tags that new values leave out, so that an image that stays is not restarted."""
        current = self.read_values()
        return Pins(
            {
                key: text
                for slot in find_slots(merge_values(defaults, current), images, {})
                if all(get_value(values, key) is None for key in slot.keys.values())
                for key in slot.keys.values()
                if isinstance(text := get_value(current, key), str) and int not in map(type, key)
            }
        )

    def package_chart(self, directory: str) -> bytes:
        if join_path(directory, "Chart.yaml") not in self.tree.files:
            raise self.missing(join_path(directory, "Chart.yaml"))
        files = self.tree.files
        return pack_chart(
            {posixpath.relpath(path, directory): files[path] for path in self.list_files(directory)}
        )


def pack_chart(files: Files) -> bytes:
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz", compresslevel=1) as tar:
        for path, content in files.items():
            member = tarfile.TarInfo(f"chart/{path}")
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    return archive.getvalue()


class ValuesFile(HelmLayout):
    """The values file of a chart that is in the repository."""

    @property
    def release_name(self) -> str:
        return self.config.release_name or self.config.target.environment.project.slug

    def read_values(self) -> Values:
        values = self.load_mapping(self.config.path)
        if values.keys() >= {"apiVersion", "kind", "metadata"}:
            raise PermanentError(
                f"{self.config.path} is a Kubernetes object. Enter the path of a values file, a Flux "
                "HelmRelease or an Argo CD Application with a chart."
            )
        return values

    def write_values(self, values: Values) -> dict[str, bytes]:
        return self.rewrite({self.config.path: [values]})

    def read_defaults(self) -> Values:
        return read_default_values(self._package({**self.tree.files, self.config.path: b""}))

    def render(self, files: Files) -> list[Manifest]:
        config, capabilities = self.config, self.sources.capabilities
        return render_chart(
            self._package(files),
            ValuesFile(Tree(files), self.sources).read_values(),
            release_name=self.release_name,
            namespace=config.target.namespace or "default",
            kube_version=capabilities.version,
            api_versions=capabilities.api_versions,
            include_crds=True,
            as_directory=True,
        )

    def _package(self, files: Files) -> bytes:
        """The values file can be the chart's own."""
        edited = ValuesFile(Tree(files, self.tree.skipped), self.sources)
        return edited.package_chart(self.config.chart_path)
