"""Argo CD's parameter overrides: those of the Application, then those of ``.argocd-source`` files.

Sources: argo-cd ``docs/user-guide/parameters.md``, ``mergeSourceParameters`` in
``reposerver/repository/repository.go``, and ``util/kustomize/kustomize.go``.
"""

import posixpath
from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from deployments.executors.gitops.argo_application import ArgoApplication
from deployments.executors.gitops.declaration import is_same_repository, parse_values
from deployments.executors.gitops.helm_object import HelmObject
from deployments.executors.gitops.helm_values import ValuesFile
from deployments.executors.gitops.layout import Layout, join_path
from deployments.executors.gitops.object_fields import get_list, get_mapping, get_text
from deployments.executors.gitops.overrides.base import (
    Overrides,
    get_kustomization_directory,
    merge_patch,
)
from deployments.executors.gitops.sources import describe_reconciler

_COMMON_FILE: Final = ".argocd-source.yaml"
_APPLICATION_FILE: Final = ".argocd-source-{}.yaml"
_KUSTOMIZE_FIELDS: Final = ("images", "patches", "components")
_VALUE_FIELDS: Final = ("values", "valuesObject", "parameters", "fileParameters")


def read_argo_overrides(layout: Layout) -> Overrides:
    """Without a named reconciler, only the files are known."""
    if isinstance(layout, ValuesFile):
        return _read_for_values_file(layout)
    config = layout.config
    directory = get_kustomization_directory(layout) or config.path
    source = _find_source(layout, directory)
    root = posixpath.normpath(get_text(source, "path") or directory)
    # Without a name, any Application's file counts, because the directory is this environment's own.
    files = _read_files(layout, root, config.application_names or ["*"])
    options = get_mapping(_merge(source, files), "kustomize")
    overrides = Overrides(root=root, sorts_images=True)
    overrides.kustomize = {
        key: get_list(options, key) for key in _KUSTOMIZE_FIELDS if key in options
    }
    if overrides.kustomize:
        overrides.kustomize["images"] = [
            _parse_image(str(text)) for text in get_list(options, "images")
        ]
        overrides.origins += [path for path, patch in files.items() if "kustomize" in patch]
        if get_mapping(source, "kustomize").keys() & _KUSTOMIZE_FIELDS:
            overrides.origins.append(describe_reconciler(config))
    if root != directory and (kustomization := layout.find_kustomization(root)):
        overrides.origins.append(kustomization)
    return overrides


def add_declared_overrides(layout: HelmObject, overrides: Overrides) -> None:
    """Add what applies to an Application that the target edits in the repository."""
    declared, live = layout.declaration, ArgoApplication(layout.sources.application)
    if not isinstance(declared, ArgoApplication):
        return
    # A sync keeps a field that only the cluster has, such as parameters from "argocd app set".
    if live.name == declared.name and "parameters" in live.helm.keys() - declared.helm.keys():
        overrides.declared_helm.append({"parameters": live.helm["parameters"]})
        overrides.origins.append(describe_reconciler(layout.config))
    if not is_same_repository(get_text(declared.source, "repoURL"), layout.config.url):
        return
    names = [declared.name, f"{declared.namespace}_{declared.name}"]
    for path, patch in _read_files(layout, get_text(declared.source, "path"), names).items():
        overrides.declared_helm.append(get_mapping(patch, "helm"))
        overrides.origins.append(path)


def _read_for_values_file(layout: ValuesFile) -> Overrides:
    config = layout.config
    source = _find_chart_source(layout)
    directory = get_text(source, "path") or config.chart_path
    names = config.application_names or [layout.release_name]
    has_own_chart = config.path == join_path(config.chart_path, "values.yaml")
    if has_own_chart and not config.reconciler:
        names = ["*"]  # no other environment uses this chart
    files = _read_files(layout, directory, names)
    own = get_mapping(source, "helm")
    helm = get_mapping(_merge(source, files), "helm")
    listed, paths = _resolve_value_files(own, directory), _resolve_value_files(helm, directory)
    origins = [path for path, patch in files.items() if "helm" in patch]
    if own.keys() & _VALUE_FIELDS or set(listed) - {config.path}:
        origins.append(describe_reconciler(config))
    if has_own_chart:
        paths.insert(0, config.path)
    elif config.path not in listed and paths == listed:
        paths.append(config.path)  # it is read in a way that the source does not show
    from_files = [
        {"name": get_text(entry, "name"), "value": "from-a-file"}
        for entry in get_list(helm, "fileParameters")
    ]
    parameters = get_list(helm, "parameters") + from_files
    return Overrides(origins, value_files=paths, helm=helm | {"parameters": parameters})


def _list_sources(layout: Layout) -> list[Any]:
    spec = get_mapping(layout.sources.application, "spec")
    return get_list(spec, "sources") or [get_mapping(spec, "source")]


def _find_source(layout: Layout, directory: str) -> Any:
    """Return the Application's source for the directory, or else its only source."""
    sources = _list_sources(layout)
    for source in sources:
        if (path := get_text(source, "path")) and posixpath.normpath(path) == directory:
            return source
    return sources[0] if len(sources) == 1 else {}


def _find_chart_source(layout: ValuesFile) -> Any:
    """The chart can come from a registry, with the values file from another source."""
    config = layout.config
    for source in _list_sources(layout):
        if config.path in _resolve_value_files(
            get_mapping(source, "helm"), get_text(source, "path")
        ):
            return source
    return _find_source(layout, config.chart_path)


def _resolve_value_files(helm: dict[str, Any], directory: str) -> list[str]:
    paths = []
    for name in map(str, get_list(helm, "valueFiles")):
        if name.startswith(("$", "/")):  # from the root of this or of another source
            paths.append(posixpath.normpath(name.partition("/")[2]))
        else:
            paths.append(join_path(directory, name))
    return paths


def _read_files(layout: Layout, directory: str, names: Sequence[str]) -> dict[str, Any]:
    """Return the content of the override files by path, in the order in which they apply."""
    patterns = [_COMMON_FILE, *map(_APPLICATION_FILE.format, names)]
    directory = posixpath.normpath(directory)
    present = [path for path in layout.tree.files if (posixpath.dirname(path) or ".") == directory]
    return {
        path: parse_values(path, layout.tree.files[path])
        for pattern in patterns
        for path in present
        if fnmatchcase(posixpath.basename(path), pattern)
    }


def _merge(source: Any, files: dict[str, Any]) -> Any:
    for patch in files.values():
        source = merge_patch(source, patch)
    return source


def _parse_image(text: str) -> dict[str, str]:
    """Parse ``[name=]repository[:tag][@digest]``, as ``kustomize edit set image`` does."""
    name, _, reference = text.rpartition("=")
    reference, _, digest = reference.partition("@")
    tag = reference.rpartition("/")[2].partition(":")[2]
    repository = reference.removesuffix(f":{tag}")
    entry = {
        "name": name or repository,
        "newName": repository if name else "",
        "newTag": tag,
        "digest": digest,
    }
    return {key: value for key, value in entry.items() if value}
