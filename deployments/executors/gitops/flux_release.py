"""A Flux HelmRelease.

Sources: fluxcd/helm-controller ``api/v2/helmrelease_types.go``; fluxcd/pkg ``chartutil/values.go``;
fluxcd/source-controller ``api/v1/helmchart_types.go`` and ``api/v1/ocirepository_types.go``.
"""

import hashlib
import posixpath
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Final

from deployments.executors.gitops.declaration import (
    ChartSource,
    Declaration,
    Installation,
    is_same_repository,
    parse_values,
)
from deployments.executors.gitops.layout import Layout
from deployments.executors.gitops.object_fields import get_list, get_mapping, get_text, with_field
from deployments.executors.gitops.set_values import parse_path, parse_value, set_value
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest
from deployments.rendering.chart_values import Values, merge_values

_MAX_NAME_LENGTH: Final = 53


class FluxRelease(Declaration):
    """Its values are in ``spec.values``."""

    kind = "HelmRelease"
    group = "helm.toolkit.fluxcd.io"

    @property
    def _spec(self) -> dict[str, Any]:
        return get_mapping(self.manifest, "spec")

    def read_values(self) -> Values:
        return get_mapping(self._spec, "values")

    def with_values(self, values: Values) -> Manifest:
        if not values:
            return self.without_values() if self.read_values() else self.manifest
        return with_field(self.manifest, ("spec", "values"), values)

    def without_values(self) -> Manifest:
        spec = {name: value for name, value in self._spec.items() if name != "values"}
        return self.manifest | {"spec": spec}

    def find_chart(self, layout: Layout, objects: Sequence[Manifest]) -> ChartSource:
        chart = get_mapping(self._spec, "chart", "spec")
        if reference := get_mapping(self._spec, "chartRef"):
            source = self._find_source(reference, layout, objects)
            if reference.get("kind") == "OCIRepository":
                versions = (get_text(source, "ref", name) for name in ("digest", "semver", "tag"))
                return ChartSource(
                    url=get_text(source, "url"), version=next(filter(None, versions), "latest")
                )
            chart = source  # a HelmChart
        reference, name = get_mapping(chart, "sourceRef"), get_text(chart, "chart")
        url = get_text(self._find_source(reference, layout, objects), "url")
        if reference.get("kind") == "HelmRepository":
            return ChartSource(url=f"{url.rstrip('/')}/{name}", version=get_text(chart, "version"))
        if reference.get("kind") == "GitRepository" and is_same_repository(url, layout.config.url):
            return ChartSource(directory=posixpath.normpath(name))
        raise self.unreachable("it is in a bucket or in another Git repository")

    def _find_source(
        self, reference: dict[str, Any], layout: Layout, objects: Sequence[Manifest]
    ) -> dict[str, Any]:
        """Return the spec of a source. Another kustomization of the repository may define it."""
        kind, name = get_text(reference, "kind"), get_text(reference, "name")
        namespaces = {get_text(reference, "namespace") or self.namespace, ""}

        def select(documents: Sequence[Any] | Iterator[Any]) -> list[dict[str, Any]]:
            return [
                get_mapping(item, "spec")
                for item in documents
                if (get_text(item, "kind"), get_text(item, "metadata", "name")) == (kind, name)
                and (namespaces == {""} or get_text(item, "metadata", "namespace") in namespaces)
            ]

        found = select(objects) or select(item for _, item in search_objects(layout, kind))
        if len({str([spec.get(key) for key in _identity(kind)]) for spec in found}) != 1:
            amount = "conflicting definitions" if found else "no definition"
            raise self.unreachable(f"the repository has {amount} of its source {kind} {name}"[:200])
        return found[0]

    def read_chart_values(self, layout: Layout, chart: dict[str, bytes]) -> Values | None:
        spec = get_mapping(self._spec, "chart", "spec")
        if not (names := get_list(spec, "valuesFiles")):
            return None
        is_in_git = get_text(spec, "sourceRef", "kind") == "GitRepository"
        files = layout.tree.files if is_in_git else chart
        values: Values = {}
        for name in (posixpath.normpath(str(name)) for name in names):
            if name in files:
                values = merge_values(values, parse_values(name, files[name]))
            elif not spec.get("ignoreMissingValuesFiles"):
                raise PermanentError(
                    f"The values file {name[:200]} of {self} does not exist. Add it."
                )
        return values

    def read_installation(
        self, layout: Layout, objects: Sequence[Manifest], chart: dict[str, bytes]
    ) -> Installation:
        values: Values = {}
        omitted, targeted = [], []
        maps = {
            item["metadata"].get("name"): item for item in objects if item["kind"] == "ConfigMap"
        }
        for entry in get_list(self._spec, "valuesFrom"):
            kind, name = get_text(entry, "kind"), get_text(entry, "name")
            if kind != "ConfigMap" or name not in maps:
                omitted.append(f"{kind} {name}")
                continue
            text = get_text(maps[name], "data", get_text(entry, "valuesKey") or "values.yaml")
            if path := get_text(entry, "targetPath"):
                is_quoted = len(text) > 1 and text[0] == text[-1] and text[0] in "'\""
                value = parse_value(text[1:-1] if is_quoted else text, is_string=is_quoted)
                targeted.append((parse_path(path), text if entry.get("literal") else value))
            else:
                values = merge_values(values, parse_values(f"ConfigMap {name}", text.encode()))
        values = merge_values(values, self.read_values())
        for key, value in targeted:
            values = set_value(values, key, value)
        namespace = get_text(self._spec, "targetNamespace")
        name = get_text(self._spec, "releaseName") or "-".join(filter(None, [namespace, self.name]))
        if len(name) > _MAX_NAME_LENGTH:  # internal/release/name.go
            name = f"{name[:40]}-{hashlib.sha256(name.encode()).hexdigest()[:12]}"
        return Installation(
            name=name,
            namespace=namespace or self.namespace,
            values=values,
            omitted=omitted,
            post_renders_hooks=self._spec.get("postRenderStrategy") != "nohooks",
            post_renderers=[
                get_mapping(item, "kustomize") for item in get_list(self._spec, "postRenderers")
            ],
        )


def _identity(kind: str) -> tuple[str, ...]:
    """Return the fields of a source that select a chart. Each cluster may follow another branch."""
    return ("url",) if kind == "GitRepository" else ("url", "ref", "chart", "version")


def search_objects(layout: Layout, kind: str) -> Iterator[tuple[str, Any]]:
    """Yield the objects of the files that mention the kind, each with its path."""
    for path, content in layout.tree.files.items():
        if path.endswith((".yaml", ".yml")) and f"\nkind: {kind}".encode() in b"\n" + content:
            with suppress(PermanentError):  # such as a template
                yield from (
                    (path, item) for item in layout.load(path) if get_text(item, "apiVersion")
                )
