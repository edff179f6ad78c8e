"""The layout in which a Flux HelmRelease or an Argo CD Application has the Helm values.

Its objects are those in the repository, and those that the controller renders from the chart.
"""

import json
import posixpath
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final

from catalog.models import ArtifactVersion
from catalog.protection.paths import is_within
from deployments.executors.gitops import yaml_editor
from deployments.executors.gitops.argo_application import ArgoApplication
from deployments.executors.gitops.declaration import ChartSource, Declaration, Installation
from deployments.executors.gitops.flux_release import FluxRelease
from deployments.executors.gitops.helm_values import HelmLayout, pack_chart
from deployments.executors.gitops.layout import Files, join_path, naming_errors
from deployments.executors.gitops.object_fields import get_list, get_text
from deployments.executors.gitops.yaml_text import format_block
from deployments.executors.port import PermanentError
from deployments.rendering import (
    Manifest,
    Rendering,
    check_chart,
    parse_manifests,
    render_chart,
    render_kustomization,
)
from deployments.rendering.chart_values import (
    Values,
    merge_values,
    read_default_values,
)
from deployments.rendering.diff import is_hook
from deployments.rendering.helm import unpack_chart

_KINDS: Final[tuple[type[Declaration], ...]] = (FluxRelease, ArgoApplication)
_EXACT_VERSION: Final = re.compile(r"=?v?\d+\.\d+\.\d+([-+_][\w.+-]+)?|sha256:[0-9a-f]{64}")


def find_declarations(documents: Iterable[Any]) -> list[Declaration]:
    found = [kind(item) for item in documents for kind in _KINDS if kind.describes(item)]
    return [declaration for declaration in found if declaration.has_chart]


@dataclass(frozen=True)
class _Place:
    """The document that a request edits.

    Attributes:
        index: its number in the file or in the inline patch.
        patch: for an inline patch, its number in ``patches``. One past the end adds a patch.
    """

    path: str
    document: Manifest
    index: int = 0
    patch: int | None = None


class HelmObject(HelmLayout):
    """The target's path is the object's file, or the directory of a kustomization that builds it."""

    # Finding the object

    @cached_property
    def directory(self) -> str:
        """The kustomization to build, if the path is one or is listed in one."""
        path = self.config.path
        if self.find_kustomization(path):
            return path
        directory = posixpath.dirname(path) or "."
        is_listed = self.find_kustomization(directory) and any(
            isinstance(entry, str) and join_path(directory, entry) == path
            for entry, _ in self._list_entries(directory)
        )
        return directory if is_listed else ""

    def _list_entries(self, directory: str) -> list[tuple[str | int, Any]]:
        """Return each file, or number of an inline patch, with its target. Later ones take precedence."""
        kustomization = self.load_mapping(self.find_kustomization(directory))
        names = get_list(kustomization, "resources") + get_list(
            kustomization, "patchesStrategicMerge"
        )
        return [
            *((str(name), None) for name in names),
            *(
                (get_text(patch, "path") or number, patch.get("target"))
                for number, patch in enumerate(get_list(kustomization, "patches"))
                if isinstance(patch, dict)
            ),
        ]

    def build(self, files: Files) -> list[Manifest]:
        """Return the objects in the repository, without those of the chart."""
        if self.directory:
            return self.build_kustomization(files, self.directory)
        with naming_errors(self.config.path):
            return parse_manifests(files[self.config.path])

    @cached_property
    def _built(self) -> list[Manifest]:
        return self.build(self.tree.files)

    @cached_property
    def declaration(self) -> Declaration:
        """The object as the cluster gets it."""
        path, found = self.config.path, find_declarations(self._built)
        if path != self.directory:
            names = {get_text(document, "metadata", "name") for document in self.load(path)}
            found = [item for item in found if item.name in names] or found
        if len(found) > 1:
            found = [item for item in found if item.name == self.config.release_name] or found
        if not found:
            raise self.missing(f"HelmRelease, or Application with a chart, in {path}")
        if len(found) > 1:
            raise PermanentError(
                f"{path} has {len(found)} charts, such as {found[0]} and {found[1]}. Enter the name "
                "of one as the target's chart release name."
            )
        return found[0]

    @cached_property
    def _place(self) -> _Place:
        """The last patch or resource for the object. A base outside the path is never edited."""
        declaration, path = self.declaration, self.config.path
        if places := list(self._find_places()):
            return places[-1]
        if path != self.directory:
            raise PermanentError(
                f"{path} does not apply to {declaration} alone. Enter the kustomization's directory "
                "as the target's path."
            )
        kustomization = self.find_kustomization(path)
        patch = {name: declaration.manifest[name] for name in ("apiVersion", "kind")}
        patch["metadata"] = {"name": declaration.name}
        count = len(get_list(self.load_mapping(kustomization), "patches"))
        return _Place(kustomization, patch, patch=count)

    def _find_places(self) -> Iterator[_Place]:
        declaration, directory = self.declaration, self.directory
        is_only = sum(map(declaration.describes, self._built)) == 1
        entries = self._list_entries(directory) if directory else [(self.config.path, None)]
        for entry, target in entries:
            is_inline = isinstance(entry, int)
            path = (
                self.find_kustomization(directory)
                if is_inline
                else join_path(directory, str(entry))
            )
            if path not in self.tree.files or not is_within(path, self.config.path):
                continue
            patch = entry if isinstance(entry, int) else None
            documents = self.load(path) if patch is None else self._load_patch(path, patch)
            for index, document in enumerate(documents):
                name = (
                    get_text(target, "name") if target else get_text(document, "metadata", "name")
                )
                if declaration.describes(document) and (is_only or name == declaration.name):
                    yield _Place(path, document, index, patch)

    def _load_patch(self, path: str, number: int) -> list[Any]:
        text = get_text(self.load_mapping(path)["patches"][number], "patch")
        with naming_errors(f"A patch in {path}"):
            return yaml_editor.load_documents(text.encode())

    # Editing its values

    @cached_property
    def _editable(self) -> Declaration:
        kind = type(self.declaration)
        return kind(kind(self._place.document).inherit(self.declaration))

    def read_values(self) -> Values:
        return self._editable.read_values()

    def write_values(self, values: Values) -> dict[str, bytes]:
        if json.dumps(values, sort_keys=True) == json.dumps(self.read_values(), sort_keys=True):
            return {}
        place, document = self._place, self._editable.with_values(values)
        documents = self.load(place.path)
        if place.patch is None:
            documents[place.index] = document
            return self.rewrite({place.path: documents})
        patches = documents[0]["patches"] = get_list(documents[0], "patches")
        if place.patch == len(patches):
            target = {"kind": self.declaration.kind, "name": self.declaration.name}
            patches.append({"target": target, "patch": "\n".join(format_block(document))})
        else:
            entry, inner = patches[place.patch], self._load_patch(place.path, place.patch)
            inner[place.index] = document
            with naming_errors(f"A patch in {place.path}"):
                entry["patch"] = yaml_editor.rewrite(entry["patch"].encode(), inner).decode()
        return self.rewrite({place.path: documents})

    def read_defaults(self) -> Values:
        built = self.build({**self.tree.files, **self.write_values({})})
        installation = self._read_installation(built)[1]
        return merge_values(read_default_values(self._archive), installation.values)

    # Rendering its chart

    @cached_property
    def _source(self) -> ChartSource:
        if self.config.has_chart_path:
            return ChartSource(directory=self.config.chart_path)
        return self.declaration.find_chart(self, self._built)

    @cached_property
    def _chart(self) -> tuple[str, dict[str, bytes]]:
        """The chart's description and files."""
        source = self._source
        if source.directory:
            return source.directory, unpack_chart(self.package_chart(source.directory))
        version, archive = self.sources.fetch_chart(source.url, source.version)
        check_chart(archive)
        return f"{source.url.rpartition('/')[2]} {version}", unpack_chart(archive)

    @cached_property
    def _archive(self) -> bytes:
        files = self._chart[1]
        if (values := self.declaration.read_chart_values(self, files)) is not None:
            files = files | {"values.yaml": "\n".join(format_block(values)).encode()}
        return pack_chart(files)

    def _read_installation(self, built: list[Manifest]) -> tuple[Declaration, Installation]:
        identity = (self.declaration.kind, self.declaration.name, self.declaration.namespace)
        [declaration, *_] = (
            type(self.declaration)(item)
            for item in built
            if (item["kind"], *(get_text(item, "metadata", key) for key in ("name", "namespace")))
            == identity
        )
        return declaration, declaration.read_installation(self, built, self._chart[1])

    def render(self, files: Files) -> list[Manifest]:
        return self.render_built(self._built if files is self.tree.files else self.build(files))

    def render_built(self, built: list[Manifest]) -> list[Manifest]:
        """Return the repository's objects with those of the chart."""
        declaration, installation = self._read_installation(built)
        capabilities = self.sources.capabilities
        options: dict[str, Any] = {
            "kube_version": capabilities.version,
            "api_versions": capabilities.api_versions,
            "include_crds": True,
            "as_directory": bool(self._source.directory),
        }
        objects = render_chart(
            self._archive,
            installation.values,
            release_name=installation.name,
            namespace=installation.namespace or self.config.target.namespace or "default",
            **(options | installation.options),
        )
        for kustomization in installation.post_renderers:
            skipped = [] if installation.post_renders_hooks else list(filter(is_hook, objects))
            included = [item for item in objects if item not in skipped]
            objects = [*post_render(included, kustomization), *skipped]
        # The chart's objects show the effect of the values, unless the controller has other input.
        is_exact = not (installation.omitted or self.config.has_chart_path)
        shown = declaration.without_values() if is_exact else declaration.manifest
        return [*(shown if item is declaration.manifest else item for item in built), *objects]

    def _render_for_pinning(self, values: Values) -> list[Manifest]:
        """The object that holds the values has the digest in any form."""
        return [
            item for item in self._render_values(values) if not self.declaration.describes(item)
        ]

    def compare(self, versions: Sequence[ArtifactVersion], values: Values | None) -> Rendering:
        warnings = []
        if omitted := self._read_installation(self._built)[1].omitted:
            warnings.append(
                f"The diff does not include the values that {self.declaration} reads from "
                f"{', '.join(omitted)}."
            )
        if self.config.has_chart_path:
            warnings.append(
                f"The diff uses the chart in {self.config.chart_path}, which may differ from the one "
                f"that {self.declaration} installs."
            )
        if self._source.url and not _EXACT_VERSION.fullmatch(self._source.version):
            warnings.append(
                f"The diff uses the chart {self._chart[0]}. {self.declaration} has no exact chart "
                "version, so it can install a newer one without approval."
            )
        rendering = super().compare(versions, values)
        return replace(
            rendering, inputs={"chart": self._chart[0]}, warnings=[*rendering.warnings, *warnings]
        )


def post_render(objects: list[Manifest], options: dict[str, Any]) -> list[Manifest]:
    kustomization = {name: get_list(options, name) for name in ("patches", "images")}
    documents = ("\n".join(format_block(item)) for item in objects)
    files = {
        "kustomization.yaml": json.dumps(kustomization | {"resources": ["all.yaml"]}).encode(),
        "all.yaml": "\n---\n".join(documents).encode(),
    }
    return render_kustomization(files, ".")
