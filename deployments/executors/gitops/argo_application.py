"""An Argo CD Application with a Helm chart.

``parameters`` override ``valuesObject``, or ``values`` if there is none, which override ``valueFiles``.
Sources: argo-cd ``pkg/apis/application/v1alpha1/types.go`` and ``values.go``, and ``helmTemplate`` in
``reposerver/repository/repository.go``.
"""

import json
import posixpath
from collections.abc import Iterator, Sequence
from typing import Any, Final

from deployments.executors.gitops import yaml_editor
from deployments.executors.gitops.declaration import (
    ChartSource,
    Declaration,
    Installation,
    is_same_repository,
    parse_values,
)
from deployments.executors.gitops.layout import Layout, join_path, naming_errors
from deployments.executors.gitops.object_fields import get_list, get_mapping, get_text, with_field
from deployments.executors.gitops.set_values import parse_path, parse_value, set_value
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest
from deployments.rendering.chart_values import Values, merge_values

_VALUE_FIELDS: Final = ("values", "valuesObject", "parameters")


class ArgoApplication(Declaration):
    """Its values are those of ``helm`` in its source, with the parameters applied."""

    kind = "Application"
    group = "argoproj.io"

    @property
    def _sources(self) -> list[Any]:
        spec = get_mapping(self.manifest, "spec")
        return get_list(spec, "sources") or [get_mapping(spec, "source")]

    @property
    def source(self) -> dict[str, Any]:
        """The source that has the chart."""
        charts = [item for item in self._sources if _is_chart(item)]
        if len(charts) > 1:
            raise PermanentError(f"{self} has several charts. Give each an Application of its own.")
        return charts[0] if charts else get_mapping(self.manifest, "spec", "source")

    @property
    def helm(self) -> dict[str, Any]:
        return get_mapping(self.source, "helm")

    @property
    def has_chart(self) -> bool:
        return any(map(_is_chart, self._sources))

    def _read_inline(self) -> Values:
        if self.helm.get("valuesObject") is not None:
            return get_mapping(self.helm, "valuesObject")
        return parse_values(f"helm.values of {self}", get_text(self.helm, "values").encode())

    def read_values(self) -> Values:
        return _apply(get_list(self.helm, "parameters"), self._read_inline())

    def apply_values(self, values: Values) -> Values:
        """Return the values of its files with its own on top."""
        return _apply(get_list(self.helm, "parameters"), merge_values(values, self._read_inline()))

    def with_values(self, values: Values) -> Manifest:
        """Change a value in its parameter if it has one, because that takes precedence."""
        helm, old = dict(self.helm), self._read_inline()
        parameters = list(_update(get_list(helm, "parameters"), values))
        inline = yaml_editor.undo(old, _apply(parameters, old), values)
        if _dump(_apply(parameters, inline)) != _dump(values):
            inline = values
        if parameters != get_list(helm, "parameters"):
            helm["parameters"] = parameters
        if _dump(inline) != _dump(old):
            if helm.get("valuesObject") is None and (text := get_text(helm, "values")):
                with naming_errors(f"helm.values of {self}"):
                    helm["values"] = yaml_editor.rewrite(text.encode(), [inline]).decode()
            else:
                helm["valuesObject"] = inline
        return self.manifest if _dump(helm) == _dump(self.helm) else self.with_helm(helm)

    def without_values(self) -> Manifest:
        return self.with_helm({k: v for k, v in self.helm.items() if k not in _VALUE_FIELDS})

    def with_helm(self, helm: dict[str, Any]) -> Manifest:
        source = self.source
        if not get_list(self.manifest, "spec", "sources"):
            return with_field(self.manifest, ("spec", "source", "helm"), helm)
        sources = [item | {"helm": helm} if item is source else item for item in self._sources]
        return with_field(self.manifest, ("spec", "sources"), sources)

    def inherit(self, built: Declaration) -> Manifest:
        """Kustomize replaces a list or a text as a whole."""
        if sources := get_list(built.manifest, "spec", "sources"):
            own = get_list(self.manifest, "spec", "sources")
            return with_field(self.manifest, ("spec", "sources"), own or sources)
        base = get_mapping(built.manifest, "spec", "source", "helm")
        names = {"parameters"} if "valuesObject" in base else {"parameters", "values"}
        missing = {name: base[name] for name in sorted(names & base.keys() - self.helm.keys())}
        return self.with_helm(self.helm | missing) if missing else self.manifest

    def find_chart(self, layout: Layout, objects: Sequence[Manifest]) -> ChartSource:
        url = get_text(self.source, "repoURL").rstrip("/")
        version = get_text(self.source, "targetRevision")
        if url.startswith("oci://"):
            return ChartSource(url=url, version=version)
        if chart := get_text(self.source, "chart"):  # a registry has no scheme
            return ChartSource(
                url=f"{'' if '://' in url else 'oci://'}{url}/{chart}", version=version
            )
        if _is_branch(self.source, layout):
            return ChartSource(directory=posixpath.normpath(get_text(self.source, "path")))
        raise self.unreachable("it is in another Git repository or at another revision")

    def read_installation(
        self, layout: Layout, objects: Sequence[Manifest], chart: dict[str, bytes]
    ) -> Installation:
        helm = self.helm
        values: Values = {}
        omitted = [get_text(item, "path") for item in get_list(helm, "fileParameters")]
        for name in map(str, get_list(helm, "valueFiles")):
            if (content := self._read_file(name, layout, chart)) is None:
                omitted.append(name.rpartition("@")[2].partition("?")[0])  # without credentials
            else:
                values = merge_values(values, parse_values(name, content))
        overrides = {"kube_version": get_text(helm, "kubeVersion")}
        options: dict[str, Any] = {name: value for name, value in overrides.items() if value}
        if versions := get_list(helm, "apiVersions"):
            options["api_versions"] = list(map(str, versions))
        return Installation(
            name=get_text(helm, "releaseName") or self.name,
            namespace=get_text(helm, "namespace")
            or get_text(self.manifest, "spec", "destination", "namespace"),
            values=self.apply_values(values),
            omitted=omitted,
            options=options | {"include_crds": not helm.get("skipCrds")},
        )

    def _read_file(self, name: str, layout: Layout, chart: dict[str, bytes]) -> bytes | None:
        files = layout.tree.files
        if name.startswith("$"):
            reference, _, path = name[1:].partition("/")
            sources = [item for item in self._sources if get_text(item, "ref") == reference]
            is_here = any(_is_branch(source, layout) for source in sources)
            return files.get(posixpath.normpath(path)) if is_here else None
        if _is_branch(self.source, layout):
            return files.get(join_path(get_text(self.source, "path"), name).lstrip("/"))
        return chart.get(posixpath.normpath(name))


def _is_chart(source: Any) -> bool:
    return isinstance(source, dict) and bool(source.keys() & {"chart", "helm"})


def _is_branch(source: Any, layout: Layout) -> bool:
    branch = layout.config.branch
    return is_same_repository(get_text(source, "repoURL"), layout.config.url) and get_text(
        source, "targetRevision"
    ) in {"", "HEAD", branch, f"refs/heads/{branch}"}


def _dump(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


def _parse(parameter: Any) -> Any:
    """Argo CD ignores the case of keys, and Image Updater writes this one in lower case."""
    force_string = get_text(parameter, "forceString") or get_text(parameter, "forcestring")
    is_string = force_string == "True"
    return parse_value(get_text(parameter, "value"), is_string=is_string)


def _apply(parameters: Sequence[Any], values: Values) -> Values:
    for parameter in parameters:
        values = set_value(values, parse_path(get_text(parameter, "name")), _parse(parameter))
    return values


def _update(parameters: Sequence[Any], values: Values) -> Iterator[Any]:
    """Yield the parameters with their new values, except those that no longer can have them."""
    for parameter in parameters:
        value: Any = values
        try:
            for step in parse_path(get_text(parameter, "name")):
                value = value[step]
        except LookupError, TypeError:
            continue
        text = value if isinstance(value, str) else json.dumps(value)
        changed = parameter | {"value": text}
        candidates = [parameter]
        if "$" not in text:  # Argo CD would substitute a variable
            candidates += [changed, changed | {"forceString": isinstance(value, str)}]
        yield from [item for item in candidates if _dump(_parse(item)) == _dump(value)][:1]
