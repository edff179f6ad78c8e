"""Find the files and directories of a commit that rendering a target can read."""

import posixpath
import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from typing import Any, Final

from deployments.executors.gitops.helm_object import HelmObject
from deployments.executors.gitops.layout import KUSTOMIZATION_FILES, Layout, join_path
from deployments.executors.gitops.object_fields import get_list, get_text
from deployments.executors.gitops.object_paths import Reference, find_references
from deployments.executors.port import PermanentError
from deployments.rendering import render_kustomization
from deployments.rendering.kustomize import list_references

_MAX_LINKS: Final = 40
_MANIFESTS: Final = (".yaml", ".yml", ".json")
_CONTROLLER_KIND: Final = re.compile(
    rb"""kind"?: *["']?(Application(Set)?|HelmRelease)\b|kustomize\.toolkit\.fluxcd\.io/v"""
)


def find_reads(layout: HelmObject, reconciler_paths: Iterable[str]) -> list[str]:
    """Return the paths, including those that do not exist yet.

    Raises:
        PermanentError, RenderError: they cannot be determined.
    """
    config, walker = layout.config, _Walker(layout)
    pending = [config.path, *reconciler_paths]
    if config.format == "helm":
        pending[0] = layout.directory or config.path
        if config.has_chart_path or walker.exists(join_path(config.chart_path, "Chart.yaml")):
            pending.append(config.chart_path)
    reads: set[str] = set()
    seen = set()
    while pending:
        if (root := pending.pop()) in seen:
            continue
        seen.add(root)
        paths = walker.walk(root)
        references = list(walker.follow_objects(root, paths))
        reads |= paths | {reference.path for reference in references}
        pending += [reference.path for reference in references if reference.is_applied]
    return sorted(path for path in reads if posixpath.dirname(path) not in reads)


class _Walker:
    def __init__(self, layout: Layout) -> None:
        self._layout, self._tree = layout, layout.tree
        self._names = sorted([*layout.tree.files, *layout.tree.skipped])

    def exists(self, path: str) -> bool:
        return self._resolve(path) in self._tree.files

    def walk(self, root: str) -> set[str]:
        """Return the path and everything that its links, kustomizations and charts lead to."""
        pending, paths = [root], set()
        while pending:
            if (path := self._resolve(pending.pop())) not in paths:
                paths.add(path)
                for name in self._list(path):
                    pending += self._follow_file(name)
        return paths

    def follow_objects(self, root: str, paths: Iterable[str]) -> Iterator[Reference]:
        """Yield what the Applications, HelmReleases and Flux Kustomizations under a path read."""
        files, root = self._tree.files, self._resolve(root)
        names = {
            name
            for path in paths
            for name in self._list(path)
            if name.endswith(_MANIFESTS) and _CONTROLLER_KIND.search(files.get(name, b""))
        }
        objects: list[Any]
        if names and self._layout.find_kustomization(root):  # a patch can change their paths
            objects = render_kustomization(files, root, allow_parent_files=True)
        else:
            objects = [item for name in names for item in self._layout.load(name)]
        for item in objects:
            yield from find_references(item, self._layout, objects)

    def _follow_file(self, name: str) -> Iterator[str]:
        files, real = self._tree.files, self._resolve(name)
        directory, base = posixpath.split(name)
        if real != name:
            yield real
        if name.endswith(".jsonnet") or (real in self._tree.skipped and name.endswith(_MANIFESTS)):
            raise PermanentError(f"The references in {name} cannot be read.")
        if real not in files:
            return
        if base in KUSTOMIZATION_FILES:
            yield from list_references(
                files if real == name else {**files, name: files[real]}, name
            )
        elif base in {"Chart.yaml", "requirements.yaml"}:
            for dependency in get_list(self._layout.load_mapping(real), "dependencies"):
                if (url := get_text(dependency, "repository")).startswith("file://"):
                    yield join_path(directory, url.removeprefix("file://"))

    def _list(self, path: str) -> list[str]:
        if path == ".":
            return self._names
        if path in self._tree.files or path in self._tree.skipped:
            return [path]
        start, end = (bisect_left(self._names, path + bound) for bound in "/0")  # 0 follows /
        return self._names[start:end]

    def _resolve(self, path: str) -> str:
        """Follow the symbolic links in every part of the path."""
        real, parts, followed = ".", path.split("/"), 0
        while parts:
            candidate = join_path(real, parts.pop(0))
            if (link := self._tree.links.get(candidate)) is None:
                real = candidate
            elif (followed := followed + 1) > _MAX_LINKS or link.startswith("/"):
                raise PermanentError(f"The symbolic link {candidate} cannot be followed.")
            else:
                parts[:0] = link.split("/")
        return real
