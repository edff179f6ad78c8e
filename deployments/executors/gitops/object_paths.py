"""The repository paths that an object of Argo CD or Flux tells its controller to read.

Sources: argo-cd ``pkg/apis/application/v1alpha1/types.go``; fluxcd/kustomize-controller
``api/v1/kustomization_types.go``; fluxcd/helm-controller ``api/v2/helmrelease_types.go``.
"""

import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from deployments.executors.gitops.argo_application import ArgoApplication
from deployments.executors.gitops.declaration import is_same_repository
from deployments.executors.gitops.file_usage import WHOLE_BRANCH
from deployments.executors.gitops.flux_release import search_objects
from deployments.executors.gitops.layout import Layout, join_path
from deployments.executors.gitops.object_fields import get_field, get_list, get_mapping, get_text


class Reference(NamedTuple):
    """``is_applied`` is false for a file that is read only for the definition of a source."""

    path: str
    is_applied: bool = True


def find_references(
    manifest: Any, layout: Layout, siblings: Sequence[Any] = (), *, is_reconciler: bool = False
) -> Iterator[Reference]:
    """Yield the paths, at whatever revision. ``WHOLE_BRANCH`` stands for any file.

    Args:
        siblings: the objects that are applied with it, which may define its source.
        is_reconciler: whether it is known to apply this repository, under whatever URL.
    """
    spec, kind = get_mapping(manifest, "spec"), get_text(manifest, "kind")
    group = get_text(manifest, "apiVersion").partition("/")[0]
    if (group, kind) == (ArgoApplication.group, "ApplicationSet"):
        yield Reference(WHOLE_BRANCH)
    elif ArgoApplication.describes(manifest):
        sources = get_list(spec, "sources") or [
            spec.get("source"),
            get_field(spec, "sourceHydrator", "drySource"),
        ]
        url = layout.config.url
        local = [item for item in sources if is_same_repository(get_text(item, "repoURL"), url)]
        for source in sources:
            paths = _find_argo_paths(source, local or (sources if is_reconciler else []))
            yield from map(Reference, paths)
    elif group.endswith(".toolkit.fluxcd.io") and kind in {"Kustomization", "HelmRelease"}:
        spec = get_mapping(spec, "chart", "spec") or spec
        if spec.keys() & {"sourceRef", "chartRef"}:
            yield from _find_flux_paths(spec, layout, siblings, is_local=is_reconciler)


def _find_argo_paths(source: Any, local: Sequence[Any]) -> Iterator[str]:
    helm, kustomize = get_mapping(source, "helm"), get_mapping(source, "kustomize")
    entries = get_list(helm, "fileParameters") + get_list(kustomize, "patches")
    names = [
        *map(str, get_list(helm, "valueFiles") + get_list(kustomize, "components")),
        *(get_text(entry, "path") for entry in entries),
    ]
    root = get_text(source, "path") if source in local else ""
    if root:
        yield WHOLE_BRANCH if "plugin" in source else _resolve(".", root)
    for name in names:
        reference, _, path = name.partition("/")
        if reference in {f"${get_text(item, 'ref')}" for item in local}:
            yield _resolve(".", path)
        elif root and "://" not in name:
            yield _resolve(root, name)


def _find_flux_paths(
    spec: dict[str, Any], layout: Layout, siblings: Sequence[Any], *, is_local: bool
) -> Iterator[Reference]:
    reference = spec.get("sourceRef") or spec.get("chartRef")
    kind, name = get_text(reference, "kind"), get_text(reference, "name")

    def is_source(item: Any) -> bool:
        return (get_text(item, "kind"), get_text(item, "metadata", "name")) == (kind, name)

    if not (sources := list(filter(is_source, siblings))):
        defined = [(path, item) for path, item in search_objects(layout, kind) if is_source(item)]
        sources = [item for _, item in defined]
        yield from (Reference(path, is_applied=False) for path, _ in defined)
    if kind == "GitRepository":
        urls = [get_text(item, "spec", "url") for item in sources]
        if is_local or not urls or any(is_same_repository(url, layout.config.url) for url in urls):
            root = _resolve(".", get_text(spec, "chart") or get_text(spec, "path"))
            components = [_resolve(root, str(item)) for item in get_list(spec, "components")]
            values = [_resolve(".", str(item)) for item in get_list(spec, "valuesFiles")]
            yield from map(Reference, [root, *components, *values])
    elif kind == "HelmChart" and sources and "sourceRef" not in spec:
        for item in sources:
            chart = {"sourceRef": None, **get_mapping(item, "spec")}
            yield from _find_flux_paths(chart, layout, siblings, is_local=is_local)
    elif kind in {"HelmChart", "ExternalArtifact"}:
        yield Reference(WHOLE_BRANCH)


def _resolve(directory: str, name: str) -> str:
    """A name with a wildcard or a variable stands for the directory before it."""
    fixed, *variable = re.split(r"[*?\[{$]", join_path(directory, name))
    return (posixpath.dirname(fixed) if variable else fixed).lstrip("/") or "."
