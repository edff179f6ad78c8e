"""What a Flux Kustomization or HelmRelease in the cluster adds to the repository's files.

Sources: fluxcd/pkg ``kustomize/kustomize_generator.go``, and fluxcd/helm-controller
``api/v2/helmrelease_types.go``.
"""

import posixpath

from deployments.executors.gitops.helm_values import ValuesFile
from deployments.executors.gitops.layout import Layout
from deployments.executors.gitops.object_fields import get_list, get_mapping, get_text
from deployments.executors.gitops.overrides.base import Overrides, get_kustomization_directory
from deployments.executors.gitops.sources import describe_reconciler


def read_kustomization_overrides(layout: Layout) -> Overrides:
    if isinstance(layout, ValuesFile):
        return Overrides()
    spec = get_mapping(layout.sources.reconciler, "spec")
    root = posixpath.normpath(get_text(spec, "path").lstrip("/"))
    options = {key: spec[key] for key in ("images", "patches", "components") if spec.get(key)}
    origins = [describe_reconciler(layout.config)] if options else []
    if root != get_kustomization_directory(layout) and (path := layout.find_kustomization(root)):
        origins.append(path)
    return Overrides(origins, root=root, kustomize=options)


def read_release_overrides(layout: Layout) -> Overrides:
    """A HelmRelease in the repository is rendered with all of these already."""
    if not isinstance(layout, ValuesFile):
        return Overrides()
    config, spec = layout.config, get_mapping(layout.sources.reconciler, "spec")
    names = get_list(spec, "chart", "spec", "valuesFiles")
    paths = [posixpath.normpath(str(name)) for name in names]
    if config.path not in paths:
        paths.append(config.path)
    values = get_mapping(spec, "values")
    renderers = [get_mapping(item, "kustomize") for item in get_list(spec, "postRenderers")]
    if paths[-1] == config.path and not values and not renderers:
        return Overrides()
    return Overrides(
        [describe_reconciler(config)],
        value_files=paths,
        helm={"valuesObject": values},
        post_renderers=renderers,
    )
