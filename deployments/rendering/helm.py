"""Render a Helm chart in the sandbox."""

import gzip
import io
import json
import re
import tarfile
import zlib
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from deployments.rendering.manifests import Manifest, RenderError, parse_manifests
from deployments.rendering.redaction import redact_values
from deployments.rendering.sandbox import (
    DEFAULT_LIMITS,
    MEBIBYTE,
    Limits,
    is_safe_path,
    run_renderer,
)

MAX_CHART_BYTES: Final = 50 * MEBIBYTE
"""Unpacked, including subcharts."""
_MAX_SUBCHART_DEPTH: Final = 8
_PREAMBLE: Final = re.compile(
    r"^helm failed: (level=.*\n)*(Error: )?((UPGRADE|INSTALLATION) FAILED: )?"
)
_REFERENCE_KEYS: Final = {"$ref", "$dynamicRef", "$recursiveRef"}
_BUILT_IN_SCHEMA: Final = re.compile(
    r"https?://json-schema\.org/(draft-0[467]/|draft/(2019-09|2020-12)/)?schema#?"
)


def render_chart(  # noqa: PLR0913 -- the options of helm template
    archive: bytes,
    values: Mapping[str, Any],
    *,
    release_name: str,
    namespace: str,
    kube_version: str = "",
    api_versions: Sequence[str] = (),
    is_upgrade: bool = False,
    include_crds: bool = False,
    as_directory: bool = False,
    limits: Limits = DEFAULT_LIMITS,
) -> list[Manifest]:
    """Return the chart's objects and hooks, without tests. ``lookup`` finds nothing.

    Args:
        api_versions: added to Helm's built-in list, which includes versions that are no longer served.
        is_upgrade: the value of ``.Release.IsUpgrade``.
        include_crds: include the ``crds`` directory, as Argo CD does.
        as_directory: unpack it first. Helm applies ``.helmignore`` only to a directory (``LoadDir`` in
            helm/helm, pkg/chart/v2/loader/directory.go).

    Raises:
        RenderError: the chart is invalid or unsafe, or rendering failed or exceeded a limit.
    """
    check_chart(archive)
    arguments = ["template", f"--namespace={namespace}", "--values=values.json", "--skip-tests"]
    arguments += [f"--kube-version={kube_version}"] if kube_version else []
    arguments += [f"--api-versions={version}" for version in api_versions]
    arguments += ["--is-upgrade"] if is_upgrade else []
    arguments += ["--include-crds"] if include_crds else []
    chart, files = "./chart.tgz", {"chart.tgz": archive}
    if as_directory:
        chart = "./chart"
        files = {f"chart/{path}": content for path, content in unpack_chart(archive).items()}
    files["values.json"] = json.dumps(values, ensure_ascii=False).encode()
    try:
        output = run_renderer("helm", [*arguments, "--", release_name, chart], files, limits)
    except RenderError as error:
        raise RenderError(redact_values(error.sentence, values)) from None
    return parse_manifests(output)


class ReleaseObjects(NamedTuple):
    """The content of a Helm revision. ``objects`` includes all hooks except the tests."""

    objects: list[Manifest]
    tests: list[Manifest]


def preview_chart(
    archive: bytes,
    values: Mapping[str, Any],
    *,
    release_name: str,
    namespace: str,
    server: str,
    revision: int,
    limits: Limits = DEFAULT_LIMITS,
) -> ReleaseObjects:
    """Return what ``helm upgrade --install`` would store as this revision. Revision 1 is an installation.

    Args:
        server: the loopback URL that answers API discovery and ``lookup``.

    Raises:
        RenderError: the chart is invalid or unsafe, or rendering failed or exceeded a limit.
    """
    check_chart(archive)
    # With the memory driver, Helm takes its history from a file and sends no object to the server:
    # loadReleasesInMemory in helm/helm, pkg/cmd/root.go.
    previous = {
        "name": release_name,
        "namespace": namespace,
        "version": revision - 1,
        "info": {"status": "deployed"},
        "chart": {"metadata": {}},
    }
    environment = {
        "HELM_DRIVER": "memory",
        "HELM_MEMORY_DRIVER_DATA": "history.json",
        "KUBECONFIG": "kubeconfig",
    }
    files = {
        "chart.tgz": archive,
        "values.json": json.dumps(values, ensure_ascii=False).encode(),
        "history.json": json.dumps([previous] if revision > 1 else []).encode(),
        "kubeconfig": build_kubeconfig(server),
    }
    arguments = ["upgrade", "--install", "--dry-run=server", "--output=json", "--reset-values"]
    arguments += [f"--namespace={namespace}", "--values=values.json", "--skip-crds"]
    arguments += ["--", release_name, "./chart.tgz"]
    url = urlsplit(server)
    try:
        output = run_renderer(
            "helm", arguments, files, limits, port=url.port or 0, environment=environment
        )
    except RenderError as error:
        message = _PREAMBLE.sub("helm failed: ", error.sentence.replace(url.path, ""), count=1)
        raise RenderError(redact_values(message, values)) from None
    return parse_release(json.loads(output))


def parse_release(record: Mapping[str, Any]) -> ReleaseObjects:
    """Return the objects of a release as Helm serializes it.

    Raises:
        RenderError: a manifest is invalid.
    """
    objects = [record.get("manifest") or ""]
    tests: list[str] = []
    for hook in record.get("hooks") or []:
        # A test that also has another event runs during deployments, so it needs approval.
        path = " ".join(str(hook.get("path", "")).split())  # a line break would end the comment
        text = f"# Source: {path}\n{hook['manifest']}"
        (tests if set(hook.get("events") or []) == {"test"} else objects).append(text)
    return ReleaseObjects(*(parse_manifests("\n---\n".join(texts)) for texts in (objects, tests)))


def build_kubeconfig(server: str) -> bytes:
    """Return a kubeconfig without credentials."""
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "gatehouse", "cluster": {"server": server}}],
        "contexts": [{"name": "gatehouse", "context": {"cluster": "gatehouse"}}],
        "current-context": "gatehouse",
    }
    return json.dumps(document).encode()


def unpack_chart(archive: bytes) -> dict[str, bytes]:
    """Return the files by their path in the chart."""
    with tarfile.open(fileobj=io.BytesIO(archive), mode="r:gz") as tar:
        return {
            member.name.removeprefix("./").partition("/")[2]: content.read()
            for member in tar
            if member.isreg() and (content := tar.extractfile(member))
        }


def check_chart(archive: bytes) -> None:
    """Reject a chart that is too large, or could make Helm read a file or a URL outside it.

    Raises:
        RenderError: with the file and the problem.
    """
    try:
        _check_archive(archive, MAX_CHART_BYTES, _MAX_SUBCHART_DEPTH)
    except OSError, EOFError, ValueError, RecursionError, tarfile.TarError, zlib.error:
        raise RenderError(
            "The chart is not a valid archive. Create it with helm package."
        ) from None


def _check_archive(archive: bytes, budget: int, depth: int) -> int:
    """Return the remaining budget of unpacked bytes."""
    unpacked = gzip.GzipFile(fileobj=io.BytesIO(archive)).read(budget + 1)
    budget -= len(unpacked)
    if budget < 0 or depth < 0:
        raise RenderError(
            f"The chart exceeds the limit of {MAX_CHART_BYTES // MEBIBYTE} MiB unpacked or "
            f"{_MAX_SUBCHART_DEPTH} levels of subcharts."
        )
    with tarfile.open(fileobj=io.BytesIO(unpacked), mode="r:") as tar:
        for member in tar:
            if member.isdir():
                continue
            name = member.name.replace("\\", "/").removeprefix("./")
            is_plain = member.isreg() and not member.issparse() and is_safe_path(name)
            if not is_plain or (content := tar.extractfile(member)) is None:
                raise RenderError(
                    f"The chart contains {name[:200]!r}, which is a link, a special file or outside "
                    "the chart. Create the archive with helm package."
                )
            if name.endswith("/values.schema.json"):
                _check_schema(name[:200], content.read())
            elif name.endswith(".tgz") and "/charts/" in name:
                budget = _check_archive(content.read(), budget, depth - 1)
    return budget


def _check_schema(name: str, content: bytes) -> None:
    def check(pairs: list[tuple[str, Any]]) -> None:
        for key, value in pairs:
            if isinstance(value, str) and (
                (key in _REFERENCE_KEYS and not value.startswith("#"))
                or (key == "$schema" and not _BUILT_IN_SCHEMA.fullmatch(value))
            ):
                raise RenderError(
                    f"{name!r} refers to {value[:200]!r}. Rendering cannot read other files or URLs. "
                    "Copy the referenced schema into this file."
                )

    try:
        json.loads(content.strip() or b"{}", object_pairs_hook=check)
    except ValueError, RecursionError:
        raise RenderError(f"{name!r} is not valid JSON.") from None
