"""What a reconciler adds to a target's files, and the objects that result."""

import json
from dataclasses import dataclass, field
from typing import Any

from deployments.executors.gitops.argo_application import ArgoApplication
from deployments.executors.gitops.declaration import parse_values
from deployments.executors.gitops.formats import Kustomize
from deployments.executors.gitops.helm_object import HelmObject, post_render
from deployments.executors.gitops.helm_values import ValuesFile
from deployments.executors.gitops.layout import Files, Layout
from deployments.executors.gitops.object_fields import get_list, get_text
from deployments.executors.gitops.yaml_text import format_block
from deployments.rendering import Manifest
from deployments.rendering.chart_values import Values, merge_values


@dataclass
class Overrides:
    """Settings outside the files that a target renders.

    Attributes:
        origins: the files and objects that have them. Empty if there are none.
        root: the directory that the reconciler builds.
        kustomize: ``images``, ``patches`` and ``components`` for the kustomization there.
        sorts_images: whether ``kustomize edit`` writes them, which orders the images by name.
        value_files: for a values file, all that the reconciler reads, in order.
        helm: for a values file, what applies after those, as in an Application's ``helm``.
        post_renderers: kustomizations that apply to a chart's objects.
        declared_helm: for an Application in the repository, merge patches of its ``helm``.
    """

    origins: list[str] = field(default_factory=list)
    root: str = ""
    kustomize: dict[str, Any] = field(default_factory=dict)
    sorts_images: bool = False
    value_files: list[str] = field(default_factory=list)
    helm: dict[str, Any] = field(default_factory=dict)
    post_renderers: list[dict[str, Any]] = field(default_factory=list)
    declared_helm: list[dict[str, Any]] = field(default_factory=list)

    def render(self, layout: Layout, files: Files) -> list[Manifest]:
        """Return the objects that the reconciler would apply if the repository had these files."""
        if isinstance(layout, ValuesFile):
            return self._render_values_file(layout, files)
        if not isinstance(layout, HelmObject):
            return self._build(layout, files)
        built = self._build(layout, files)
        return layout.render_built([self._patch_declaration(layout, item) for item in built])

    def _build(self, layout: Layout, files: Files) -> list[Manifest]:
        build = layout.build if isinstance(layout, HelmObject) else layout.render
        if not (path := self.root and layout.find_kustomization(self.root)):
            return post_render(build(files), self.kustomize) if self.kustomize else build(files)
        kustomization = self._edit_kustomization(parse_values(path, files[path]))
        edited = {**files, path: json.dumps(kustomization).encode()}
        objects = layout.build_kustomization(edited, self.root)
        if self.root == get_kustomization_directory(layout):
            return objects
        # Another kustomization may leave the target's objects to a reconciler of their own.
        return [*objects, *build(files)]

    def _edit_kustomization(self, kustomization: Values) -> Values:
        """An image replaces the entry of the same name, and with it the digest."""
        images = {get_text(entry, "name"): entry for entry in get_list(kustomization, "images")}
        for entry in get_list(self.kustomize, "images"):
            name = get_text(entry, "name")
            kept = {key: get_text(images.get(name), key) for key in entry if entry[key] == "*"}
            images[name] = entry | kept
        names = sorted(images) if self.sorts_images else list(images)
        added = {
            key: get_list(kustomization, key) + get_list(self.kustomize, key)
            for key in ("patches", "components")
        }
        return kustomization | added | {"images": [images[name] for name in names]}

    def _render_values_file(self, layout: ValuesFile, files: Files) -> list[Manifest]:
        values: Values = {}
        for path in self.value_files:
            values = merge_values(values, parse_values(path, files.get(path, b"")))
        values = ArgoApplication({"spec": {"source": {"helm": self.helm}}}).apply_values(values)
        text = "\n".join(format_block(values)) if values else ""
        objects = layout.render({**files, layout.config.path: text.encode()})
        for kustomization in self.post_renderers:
            objects = post_render(objects, kustomization)
        return objects

    def _patch_declaration(self, layout: HelmObject, manifest: Manifest) -> Manifest:
        declared = layout.declaration
        if not declared.describes(manifest) or ArgoApplication(manifest).name != declared.name:
            return manifest
        for patch in self.declared_helm:
            application = ArgoApplication(manifest)
            manifest = application.with_helm(merge_patch(application.helm, patch))
        return manifest


def get_kustomization_directory(layout: Layout) -> str:
    """Return the kustomization that the target itself builds, if any."""
    if isinstance(layout, HelmObject):
        return layout.directory
    return layout.config.path if isinstance(layout, Kustomize) else ""


def merge_patch(document: Any, patch: Any) -> Any:
    """Apply a JSON merge patch (RFC 7386). It replaces a list as a whole."""
    if not isinstance(patch, dict):
        return patch
    merged = dict(document) if isinstance(document, dict) else {}
    for key, value in patch.items():
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = merge_patch(merged.get(key), value)
    return merged
