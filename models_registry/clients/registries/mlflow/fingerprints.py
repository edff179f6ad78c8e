"""Get the ETags of a version's files without downloading them. MLflow's listings have only sizes.

Per mlflow/server/handlers.py (MLflow 3.17):

- For S3, the server presigns a download URL if it proxies the store
  (``_get_presigned_download_url``) or the file belongs to a run (``_create_presigned_download_url``).
- For its own disk, its ETag is made of the file's modification time, size and path
  (``_create_artifact_file_response``).
- Otherwise it downloads the file to answer even a HEAD request, and the ETag is that of the
  temporary copy (``_create_temp_artifact_file_response``), which proves nothing.
"""

from collections.abc import Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote, unquote, urlsplit

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked, send
from models_registry.clients.base import (
    RegistryRejected,
    RegistryServerError,
    RemoteFile,
    VersionLocation,
)
from models_registry.clients.registries.mlflow.files import DOWNLOAD_PATH, is_hosted_by_mlflow
from models_registry.clients.registries.mlflow.parsing import is_safe_id, parse_json_object
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import to_text

_PRESIGN_HOSTED_PATH: Final = "/api/2.0/mlflow-artifacts/presigned"
_PRESIGN_RUN_PATH: Final = "/api/2.0/mlflow/artifacts/presigned-download-url"
_MAX_ETAG_LENGTH: Final = 200


def fetch_fingerprints(
    transport: Transport,
    version: VersionLocation,
    files: Sequence[RemoteFile],
    known: Mapping[str, str],
) -> Iterator[tuple[str, str]]:
    """Yield the path and ETag of each file that has a stable one."""
    paths = [file.path for file in sorted(files, key=lambda file: file.size or 0) if file.size]
    if not paths:
        return
    smallest = paths[0]
    if first := _presign(transport, version, smallest):
        etags = _iter_store_etags(transport, version, paths, first, known)
    elif is_hosted_by_mlflow(version.uri) or urlsplit(version.uri).scheme in {"", "file"}:
        etags = _iter_server_etags(transport, version, paths, known)
    else:
        return
    yield from ((path, etag) for path, etag in etags if _is_strong(etag))


def _iter_server_etags(
    transport: Transport, version: VersionLocation, paths: Sequence[str], known: Mapping[str, str]
) -> Iterator[tuple[str, str]]:
    def fetch(path: str) -> str:
        params = {"name": version.model, "version": str(version.number), "path": path}
        return transport.fetch_etag(DOWNLOAD_PATH, params)

    first = fetch(paths[0])
    if first and (
        first == known.get(paths[0]) or first == fetch(paths[0])
    ):  # else a temporary copy
        yield paths[0], first
        yield from ((path, fetch(path)) for path in paths[1:])


def _iter_store_etags(
    transport: Transport,
    version: VersionLocation,
    paths: Sequence[str],
    first_url: str,
    known: Mapping[str, str],
) -> Iterator[tuple[str, str]]:
    for path in paths:
        url = first_url if path == paths[0] else _presign(transport, version, path)
        # The signature allows only GET. An unchanged object sends no content, any other one byte.
        headers = {"Range": "bytes=0-0"} | ({"If-None-Match": known[path]} if path in known else {})
        try:
            response = send("GET", url, b"", headers, max_bytes=1)
        except OutboundRequestBlocked, OutboundHostUnavailable:
            return  # Gatehouse cannot reach the store, so the files are read through MLflow
        if response.status == HTTPStatus.NOT_MODIFIED:
            yield path, known.get(path, "")
        elif response.status in {HTTPStatus.OK, HTTPStatus.PARTIAL_CONTENT}:
            yield path, response.headers.get("etag", "")


def _presign(transport: Transport, version: VersionLocation, path: str) -> str:
    """Return a presigned URL for the file, or an empty string if MLflow cannot provide one."""
    run_folder = f"/{version.run_id}/artifacts/"
    location = f"{version.uri.rstrip('/')}/{path}"
    try:
        if is_hosted_by_mlflow(version.uri):
            root = urlsplit(version.uri).path.strip("/")
            raw = transport.get(f"{_PRESIGN_HOSTED_PATH}/{quote(f'{root}/{path}')}", {})
        elif is_safe_id(version.run_id) and run_folder in location and "://" in location:
            body = {"run_id": version.run_id, "path": location.partition(run_folder)[2]}
            raw = transport.post(_PRESIGN_RUN_PATH, body)
        else:
            return ""
    except (
        RegistryRejected,
        RegistryServerError,
    ):  # HTTP 501 for other stores, 404 in older servers
        return ""
    document: dict[str, Any] = parse_json_object(raw or b"{}", "presigned")
    url = to_text(document.get("url") or document.get("presigned_url"))
    # The run's own folder may be elsewhere than the version's files, despite the similar path.
    is_same_object = is_hosted_by_mlflow(version.uri) or _names_object(url, location)
    return url if is_same_object else ""


def _names_object(url: str, location: str) -> bool:
    """Return whether a presigned URL, in path or virtual host style, is for ``s3://bucket/key``."""
    bucket, _, key = location.partition("://")[2].partition("/")
    parts = urlsplit(url)
    path = unquote(parts.path)
    return path == f"/{bucket}/{key}" or (
        parts.netloc.startswith(f"{bucket}.") and path == f"/{key}"
    )


def _is_strong(etag: str) -> bool:
    is_valid = 0 < len(etag) <= _MAX_ETAG_LENGTH and etag.isascii() and etag.isprintable()
    return is_valid and not etag.startswith("W/")
