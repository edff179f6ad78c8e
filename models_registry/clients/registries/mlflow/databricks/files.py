"""List and read a version's files with Databricks' Files API, which works on every cloud.

Source: ``store/artifact/databricks_sdk_models_artifact_repo.py`` in MLflow 3.19, and
``mixins/files.py`` in databricks-sdk 0.156.0.
"""

from collections.abc import Iterator
from datetime import timedelta
from itertools import chain
from typing import Final
from urllib.parse import quote, urlencode

from django.utils import timezone

from models_registry.clients.base import (
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryServerError,
    RemoteFile,
    VersionLocation,
)
from models_registry.clients.http import HttpClient
from models_registry.clients.registries.mlflow.api import Api
from models_registry.clients.registries.mlflow.files import FileListingRow, walk_folders
from models_registry.clients.registries.mlflow.paging import iter_pages
from models_registry.clients.registries.mlflow.parsing import parse_json_object
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_int, to_text

_API: Final = "/api/2.0/fs"
_URL_LIFETIME: Final = timedelta(hours=1)


def list_files(transport: Transport, version: VersionLocation) -> list[RemoteFile]:
    """Return the files, sorted by path. Their size and modification time stand in for an ETag."""
    root, api = _get_root(version), Api(transport, _API)
    times: dict[str, int | None] = {}

    def list_folder(folder: str) -> list[FileListingRow]:
        endpoint = f"directories{quote(f'{root}/{folder}'.rstrip('/'))}"
        rows = []
        for page in iter_pages(api.build_page_fetcher(endpoint, {}, missing_ok=True)):
            if not page.digest:
                raise RegistryObjectNotVisible(f"Databricks has no folder {root}/{folder}.")
            for entry in get_object_list(page.document, "contents"):
                path = _get_relative_path(to_text(entry.get("path")), root)
                times[path] = to_int(entry.get("last_modified"))
                rows.append({**entry, "path": path, "is_dir": entry.get("is_directory")})
        return rows

    files = []
    for file in walk_folders(list_folder):
        fingerprint = f"{file.size} bytes at {times[file.path]}" if times[file.path] else ""
        files.append(RemoteFile(file.path, file.size, fingerprint))
    return files


def read_file(transport: Transport, version: VersionLocation, path: str) -> Iterator[bytes]:
    """Stream a file from the cloud storage or, if that cannot be reached, through the workspace."""
    full_path = f"{_get_root(version)}/{path}"
    chunks = _open_in_storage(transport, full_path)
    if chunks is None:
        chunks = transport.stream(f"{_API}/files{quote(full_path)}", {})
    yield from chunks


def _open_in_storage(transport: Transport, path: str) -> Iterator[bytes] | None:
    """The storage host gets only the presigned URL and its headers, and never the token."""
    expires_at = (timezone.now() + _URL_LIFETIME).strftime("%Y-%m-%dT%H:%M:%SZ")
    query = urlencode({"path": path, "expire_time": expires_at})
    try:
        raw = transport.post(f"{_API}/create-download-url?{query}", {})
    except RegistryRejected, RegistryServerError:  # not every workspace issues such URLs
        return None
    grant = parse_json_object(raw or b"{}", "create-download-url")
    url = to_text(grant.get("url"))
    headers = {
        to_text(row.get("name")): to_text(row.get("value"))
        for row in get_object_list(grant, "headers")
    }
    chunks = HttpClient("The model's storage", url, headers=headers).stream(url)
    try:
        first = next(chunks, b"")
    except RegistryError:
        return None
    return chain([first], chunks)


def _get_root(version: VersionLocation) -> str:
    return f"/Models/{version.model.replace('.', '/')}/{version.number}"


def _get_relative_path(path: str, root: str) -> str:
    """Return the path within the version, or an empty (invalid) path if it is outside."""
    if not path.startswith(f"{root}/"):
        return ""
    return path.removeprefix(f"{root}/").rstrip("/")
