"""Select a target's layout, and edit the two that have no Helm values: Kustomize and plain manifests."""

import json
import posixpath
import re
from collections.abc import Sequence
from fnmatch import fnmatchcase
from functools import partial
from typing import Any, Final

from catalog.models import ArtifactVersion
from catalog.protection.paths import is_within
from deployments.delivery.references import build_variables
from deployments.executors.gitops.git import Tree
from deployments.executors.gitops.helm_object import HelmObject, find_declarations
from deployments.executors.gitops.helm_values import ValuesFile
from deployments.executors.gitops.images import Image, get_images, pin_kustomization, pin_references
from deployments.executors.gitops.layout import (
    KUSTOMIZATION_FILES,
    Files,
    Layout,
    join_path,
    naming_errors,
)
from deployments.executors.gitops.object_fields import get_field, get_list, get_mapping, get_text
from deployments.executors.gitops.sources import Sources
from deployments.executors.gitops.variables import (
    has_json_patch,
    patch_kustomization,
    require_container,
    set_variables,
)
from deployments.executors.live_comparison import refers_to
from deployments.executors.live_workloads import get_full_repository
from deployments.executors.pinning import get_running_digests
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, RenderError, parse_manifests
from deployments.rendering.chart_values import Values
from deployments.rendering.diff import find_images

_SKIP_MARKER: Final = b"+argocd:skip-file-rendering"


def open_layout(tree: Tree, sources: Sources) -> Layout:
    if sources.config.format != "helm":
        return (Kustomize if sources.config.format == "kustomize" else PlainManifests)(
            tree, sources
        )
    layout, path = ValuesFile(tree, sources), sources.config.path
    if layout.find_kustomization(path) or find_declarations(layout.load(path)):
        return HelmObject(tree, sources)
    return layout


def check_format(layout: Layout) -> None:
    """Reject a format that would find no image, because the workloads come from a chart."""
    if layout.config.format == "helm" or any(map(find_images, layout.objects)):
        return
    if declared := find_declarations(layout.objects):
        raise PermanentError(
            f"{layout.config.path} deploys a chart with {declared[0]}. Select the Helm values format "
            "(helm), with the path of the kustomization's directory or of the file that has it."
        )


def _select_images(layout: Layout, versions: Sequence[ArtifactVersion]) -> list[Image]:
    """Leave out the images that already run, because replacing their tag would restart them."""
    running = get_running_digests(layout.config.target, versions)

    def is_unchanged(version: ArtifactVersion) -> bool:
        found = {image for manifest in layout.objects for image in find_images(manifest)}
        own = [
            item for item in found if get_full_repository(item) == get_full_repository(version.uri)
        ]
        return bool(own) and all(refers_to(image, version) for image in own)

    kept = {
        item.artifact.name for item in versions if item.digest in running and is_unchanged(item)
    }
    return [image for image in get_images(versions) if image.artifact not in kept]


class Kustomize(Layout):
    """Sets ``images`` in the kustomization, and patches the bound variables."""

    def render(self, files: Files) -> list[Manifest]:
        try:
            return self.build_kustomization(files, self.config.path)
        except RenderError as error:
            path, bindings = (
                self.find_kustomization(self.config.path),
                self.config.target.get_model_bindings(),
            )
            if not (path and bindings and has_json_patch(self.load_mapping(path), bindings)):
                raise
            raise RenderError(
                f"{error.sentence} If a Rollout's containers or variables have changed, correct the "
                f"positions in the patch “Set by Gatehouse” in {path}."
            ) from error

    def edit(self, versions: Sequence[ArtifactVersion], values: Values | None) -> dict[str, bytes]:
        directory = self.config.path
        path = self.find_kustomization(directory) or join_path(directory, KUSTOMIZATION_FILES[0])
        kustomization = self.load_mapping(path)
        entries = kustomization.get("images") or []
        if not isinstance(entries, list) or not all(isinstance(item, dict) for item in entries):
            raise PermanentError(f"images in {path} must be a list of mappings.")
        if changed := _select_images(self, versions):
            kustomization = pin_kustomization(kustomization, changed)
        if bindings := self.config.target.get_model_bindings():
            variables = build_variables(versions, self.config.target)
            build = partial(self._build_with, path)
            kustomization = patch_kustomization(kustomization, variables, bindings, build)
        return self.rewrite({path: [kustomization]})

    def _build_with(self, path: str, kustomization: dict[str, Any]) -> list[Manifest]:
        return self.render({**self.tree.files, path: json.dumps(kustomization).encode()})


class PlainManifests(Layout):
    """Sets the images and bound variables in a file, or in the YAML and JSON files of a directory."""

    def render(self, files: Files) -> list[Manifest]:
        manifests = []
        for path in self._find_files():
            with naming_errors(path):
                manifests += parse_manifests(files[path])
        return manifests

    def edit(self, versions: Sequence[ArtifactVersion], values: Values | None) -> dict[str, bytes]:
        changed = _select_images(self, versions)
        variables = build_variables(versions, self.config.target)
        for variable in variables:
            require_container(self.objects, variable.binding)
        return self.rewrite(
            {
                path: set_variables(pin_references(self.load(path), changed), variables)
                for path in self._find_files()
            }
        )

    def _find_files(self) -> list[str]:
        paths = list(filter(self._is_applied, self.list_files(self.config.path)))
        for path in paths:
            if posixpath.basename(path) in {*KUSTOMIZATION_FILES, "Chart.yaml"}:
                raise PermanentError(
                    f"{path} is not a plain manifest. Select the Kustomize or Helm values format."
                )
        if found := list(filter(self._is_manifest, paths)):
            return found
        raise self.missing(f"manifests in {self.config.path}")

    def _is_manifest(self, path: str) -> bool:
        """Other YAML files, such as ``.sops.yaml``, are not applied."""
        content = self.tree.files[path]
        if not path.endswith((".yaml", ".yml", ".json")):
            return False
        if self.config.reconciler == "argocd" and _SKIP_MARKER in content:
            return False
        return b"kind" in content and b"apiVersion" in content

    def _is_applied(self, path: str) -> bool:
        """Follow the Application's options (argo-cd ``reposerver/repository/repository.go``)."""
        spec = get_mapping(self.sources.application, "spec")
        options = [
            (get_mapping(source, "directory"), posixpath.relpath(path, root))
            for source in get_list(spec, "sources") or [spec.get("source")]
            if (text := get_text(source, "path"))
            and is_within(path, root := posixpath.normpath(text))
        ]
        return not options or any(_is_included(*option) for option in options)


def _is_included(options: dict[str, Any], name: str) -> bool:
    return (
        (bool(get_field(options, "recurse")) or "/" not in name)
        and _matches(name, get_text(options, "include") or "*")
        and not _matches(name, get_text(options, "exclude"))
    )


def _matches(name: str, pattern: str) -> bool:
    """Match a pattern that can have alternatives, such as ``{*.yaml,*.yml}``."""
    if (group := re.search(r"\{([^{}]*)\}", pattern)) is None:
        return fnmatchcase(name, pattern)
    start, end = pattern[: group.start()], pattern[group.end() :]
    return any(_matches(name, start + choice + end) for choice in group[1].split(","))
