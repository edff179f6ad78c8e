"""The default values of a chart, as Helm combines them from the chart and its subcharts."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from common.kubernetes_yaml import InvalidYaml, load_documents
from deployments.rendering.helm import check_chart, unpack_chart

Values = dict[str, Any]
_Files = dict[str, bytes]
_MAX_DEPTH: Final = 4
_MAX_ALIASES: Final = 20
"""Each alias repeats a subchart's values, so these limits bound their size."""


def read_default_values(archive: bytes) -> Values:
    """Return the defaults of a chart and its subcharts. Helm reports a file that cannot be read.

    Raises:
        RenderError: the archive is invalid or too large.
    """
    check_chart(archive)
    return _read_defaults(unpack_chart(archive))


def merge_values(base: Mapping[str, Any], override: Mapping[str, Any]) -> Values:
    merged = dict(base)
    for name, value in override.items():
        is_nested = isinstance(value, dict) and isinstance(base.get(name), dict)
        merged[name] = merge_values(base[name], value) if is_nested else value
    return merged


def _read_defaults(files: _Files, depth: int = _MAX_DEPTH) -> Values:
    """An alias replaces a subchart's name (helm/helm: pkg/chart/v2/util/dependencies.go)."""
    metadata = _parse(files, "Chart.yaml") | _parse(files, "requirements.yaml")
    listed = metadata.get("dependencies")
    dependencies = listed if isinstance(listed, list) else []
    defaults: Values = {}
    for directory, subchart in _list_subcharts(files) if depth else ():
        name = str(_parse(subchart, "Chart.yaml").get("name") or directory)
        keys = [
            str(item.get("alias") or name)
            for item in dependencies
            if isinstance(item, dict) and item.get("name") == name
        ]
        defaults |= dict.fromkeys(
            keys[:_MAX_ALIASES] or [name], _read_defaults(subchart, depth - 1)
        )
    return merge_values(defaults, _parse(files, "values.yaml"))


def _list_subcharts(files: _Files) -> Iterator[tuple[str, _Files]]:
    directories: dict[str, _Files] = {}
    for path, content in files.items():
        if path.startswith("charts/"):
            name, _, inner = path.removeprefix("charts/").partition("/")
            if inner:
                directories.setdefault(name, {})[inner] = content
            elif name.endswith(".tgz"):
                yield name, unpack_chart(content)
    yield from directories.items()


def _parse(files: _Files, path: str) -> Values:
    try:
        documents = load_documents(files.get(path, b""))
    except InvalidYaml:
        return {}
    return next((item for item in documents if isinstance(item, dict)), {})
