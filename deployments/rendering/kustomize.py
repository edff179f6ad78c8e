"""Render a kustomization with ``kustomize build``.

Field names are from ``api/types/kustomization.go`` of Kustomize, which ignores their case.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from common.kubernetes_yaml import InvalidYaml, load_documents
from deployments.rendering.manifests import Manifest, RenderError, parse_manifests
from deployments.rendering.sandbox import DEFAULT_LIMITS, MEBIBYTE, Limits, run_renderer

MAX_INPUT_BYTES: Final = 50 * MEBIBYTE
_FILE_NAMES: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_PATH_FIELDS: Final = {
    "resources", "bases", "components", "crds", "configurations", "patchesstrategicmerge",
    "patches", "path", "paths", "files", "envs", "env", "targetfilepath",
}  # fmt: skip
_NESTING_FIELDS: Final = {
    "patches", "patchesjson6902", "replacements", "configmapgenerator", "secretgenerator", "openapi",
}  # fmt: skip
_PLUGIN_FIELDS: Final = {"generators", "transformers", "validators"}
_HELM_FIELDS: Final = {"helmcharts", "helmchartinflationgenerator"}
_REMOTE: Final = re.compile(r"[:@]|^github\.com|^/", re.IGNORECASE)


def render_kustomization(
    files: Mapping[str, bytes],
    path: str,
    *,
    allow_parent_files: bool = False,
    limits: Limits = DEFAULT_LIMITS,
) -> list[Manifest]:
    """Return the objects of the kustomization in the directory ``path``.

    Args:
        files: the repository's regular files by relative path. Only those in use are read.
        allow_parent_files: allow files outside a kustomization's directory, as Flux does
            (fluxcd/pkg ``kustomize/kustomize_generator.go``). They must still be in the repository.

    Raises:
        RenderError: it uses a remote base or a plugin, or rendering failed or exceeded a limit.
    """
    directory = posixpath.normpath(path.strip("/") or ".")
    inputs = _Inputs(files)
    inputs.add_directory(directory)
    if sum(map(len, inputs.used.values())) > MAX_INPUT_BYTES:
        raise RenderError(
            f"The kustomization exceeds the limit of {MAX_INPUT_BYTES // MEBIBYTE} MiB."
        )
    options = ["--load-restrictor=LoadRestrictionsNone"] if allow_parent_files else []
    arguments = ["build", *options, f"./{directory}"]
    return parse_manifests(run_renderer("kustomize", arguments, inputs.used, limits))


def list_references(files: Mapping[str, bytes], name: str) -> list[str]:
    """Return the files and directories that a kustomization file names, or raise ``RenderError``."""
    inputs = _Inputs(files)
    return [*inputs.read_references(name), *inputs.used]


class _Inputs:
    """Collects the files that a kustomization refers to, and rejects any other kind of reference."""

    def __init__(self, files: Mapping[str, bytes]) -> None:
        self.files = files
        self.used: dict[str, bytes] = {}

    def add_directory(self, root: str) -> None:
        pending, seen = [root], set()
        while pending:
            if (directory := pending.pop()) in seen:
                continue
            seen.add(directory)
            candidates = [posixpath.normpath(f"{directory}/{name}") for name in _FILE_NAMES]
            names = [name for name in candidates if name in self.files]
            if not names:
                raise RenderError(
                    f"{directory[:200]!r} is neither a file in the repository nor a directory with a "
                    "kustomization.yaml. Symbolic links and submodules are not followed."
                )
            for name in names:
                paths = self.read_references(name)
                self.used |= {path: self.files[path] for path in paths if path in self.files}
                pending += [path for path in paths if path not in self.files]

    def read_references(self, name: str) -> list[str]:
        return [
            _resolve(name, item)
            for document in self._load(name)
            for item in self._iter_references(name, document)
        ]

    def _load(self, name: str) -> list[Any]:
        self.used[name] = self.files[name]
        return _parse(name, self.files[name])

    def _iter_references(self, source: str, node: Any) -> Iterator[str]:
        for key, value in node.items() if isinstance(node, dict) else ():
            field = key.casefold()
            for item in value if isinstance(value, list) else [value]:
                if field in _HELM_FIELDS and item:
                    raise RenderError(
                        f"{source} uses {key}, which is not supported. Commit the rendered chart, or "
                        "deploy it as a Helm chart."
                    )
                if field in _NESTING_FIELDS and isinstance(item, dict):
                    yield from self._iter_references(source, item)
                elif item and isinstance(item, str):
                    yield from self._iter_entry_references(source, field, item)

    def _iter_entry_references(self, source: str, field: str, entry: str) -> Iterator[str]:
        is_patch = field in {"patchesstrategicmerge", "paths"} and _is_inline(entry)
        if (is_patch or field in _PLUGIN_FIELDS) and _leaves_repository(source, entry):
            _resolve(source, entry)  # Kustomize reads text that it cannot parse as a path
        if field in _PLUGIN_FIELDS:
            yield from self._iter_plugin_references(source, entry)
        elif field in _PATH_FIELDS and not is_patch:
            yield entry.split("=", 1)[-1] if field == "files" else entry

    def _iter_plugin_references(self, source: str, entry: str) -> Iterator[str]:
        if _is_inline(entry):
            plugins = _parse(source, entry)
        else:
            path = _resolve(source, entry)
            plugins = self._load(path) if path in self.files else [None]
        for plugin in plugins:
            if (
                not isinstance(plugin, dict)
                or plugin.get("apiVersion") != "builtin"
                or {"items", *_PLUGIN_FIELDS} & {key.casefold() for key in plugin}
            ):
                raise RenderError(
                    f"{source} uses a plugin. Only files with apiVersion: builtin are supported as "
                    "generators, transformers and validators."
                )
            yield from self._iter_references(source, plugin)


def _is_inline(entry: str) -> bool:
    return bool(re.match(r"\s*(---\s|#|\{|[\w$\"']+:\s)", entry))


def _parse(name: str, content: str | bytes) -> list[Any]:
    try:
        return load_documents(content)
    except InvalidYaml as error:
        raise RenderError(f"{name} is not valid YAML: {error}.") from None


def _join(source: str, reference: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(source), reference))


def _leaves_repository(source: str, reference: str) -> bool:
    return _join(source, reference).partition("/")[0] == ".."


def _resolve(source: str, reference: str) -> str:
    if _REMOTE.search(reference) or _leaves_repository(source, reference):
        shown = re.sub(r"[^/]*@|\?.*", "", reference)[:200]  # a URL can contain credentials
        raise RenderError(
            f"{source} refers to {shown!r}, which is outside the repository. Remote bases are not "
            "supported. Copy the files into the repository."
        )
    return _join(source, reference)
