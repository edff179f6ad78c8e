"""List and read a model version's files through the tracking server.

MLflow 3.17 has no endpoint that lists a version's files. It can list the artifacts it hosts
(``mlflow-artifacts:``) and, in other stores, those of a logged model or a run. It serves each file
of a version to any account that can read the model. See ``_list_artifacts_mlflow_artifacts``,
``_list_logged_model_artifacts``, ``list_artifacts_impl`` and ``get_model_version_artifact_handler``
in mlflow/server/handlers.py.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final
from urllib.parse import urlsplit

from models_registry.clients.base import (
    MAX_FILES,
    NoModelAtSource,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryServerError,
    RemoteFile,
    VersionLocation,
)
from models_registry.clients.registries.mlflow.parsing import (
    is_safe_id,
    parse_json_object,
)
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_int, to_text

MAX_DEPTH: Final = 20
MAX_RUN_FOLDERS: Final = 20
_API: Final = "/api/2.0/mlflow"
_HOSTED_ARTIFACTS_PATH: Final = "/api/2.0/mlflow-artifacts/artifacts"
DOWNLOAD_PATH: Final = "/model-versions/get-artifact"
_HOSTED_SCHEME: Final = "mlflow-artifacts"

FileListingRow = dict[str, Any]
FolderLister = Callable[[str], list[FileListingRow]]
"""Lists a folder of the version (empty for the root). Returned paths are relative to the root."""


def is_hosted_by_mlflow(uri: str) -> bool:
    """Return whether MLflow hosts the files itself, which guarantees that it can read them."""
    return urlsplit(uri).scheme == _HOSTED_SCHEME


def list_version_files(transport: Transport, version: VersionLocation) -> list[RemoteFile]:
    """Return a version's files, sorted by path.

    Raises:
        RegistryRejected: The account cannot list the files, or they exceed the count or depth
            limit.
        RegistryServerError: MLflow cannot reach the artifact store.
    """
    _check_run_source(transport, version.uri)
    errors: list[RegistryObjectNotVisible | RegistryServerError] = []
    for open_listing in _get_lister_factories(version):
        try:
            return walk_folders(open_listing(transport, version))
        except _OutsideRoot:
            continue
        except (RegistryObjectNotVisible, RegistryServerError) as error:
            errors.append(error)
    if errors:
        raise errors[0]
    raise RegistryRejected(
        "MLflow can only list the files of a run or a logged model, and this version's files "
        "belong to neither."
    )


def read_file(transport: Transport, version: VersionLocation, path: str) -> Iterator[bytes]:
    params = {"name": version.model, "version": str(version.number), "path": path}
    yield from transport.stream(DOWNLOAD_PATH, params)


def list_run_files(transport: Transport, run_id: str) -> tuple[list[RemoteFile], bool]:
    """Return a run's files outside of model folders, and whether every folder was listed."""
    files, folders = [], [""]
    for folder in islice(folders, MAX_RUN_FOLDERS):
        params = {"run_id": run_id, **({"path": folder} if folder else {})}
        raw = transport.get(f"{_API}/artifacts/list", params)
        rows = get_object_list(parse_json_object(raw or b"{}", "artifacts/list"), "files")
        if any(row.get("path") == f"{folder}/MLmodel" for row in rows):
            continue
        for row in rows:
            path = to_text(row.get("path"))
            _validate_path(path, folder)
            if row.get("is_dir"):
                folders.append(path)
            else:
                files.append(RemoteFile(path, to_int(row.get("file_size"))))
    return files, len(folders) <= MAX_RUN_FOLDERS


def _check_run_source(transport: Transport, uri: str) -> None:
    """Reject ``runs:/ID/PATH`` if nothing is there. MLflow 3 stores models outside of their run."""
    run_id, _, path = uri.removeprefix("runs:/").strip("/").partition("/")
    if not (uri.startswith("runs:/") and is_safe_id(run_id) and path):
        return

    def fetch(call: str, **params: str) -> dict[str, Any]:
        return parse_json_object(
            transport.get(f"{_API}/{call}", {"run_id": run_id, **params}) or b"{}", call
        )

    listing = fetch("artifacts/list", path=path.rpartition("/")[0])
    if any(row.get("path") == path for row in get_object_list(listing, "files")):
        return
    # The listing is also empty for a directory that only clients can read.
    run = fetch("runs/get").get("run")
    if is_hosted_by_mlflow(to_text(listing.get("root_uri"))) or (
        isinstance(run, dict) and run.get("outputs")
    ):
        raise NoModelAtSource


class _OutsideRoot(Exception):
    """The version's files are not under the listed artifact root."""


def _get_lister_factories(
    version: VersionLocation,
) -> Iterator[Callable[[Transport, VersionLocation], FolderLister]]:
    if is_hosted_by_mlflow(version.uri):
        yield _build_hosted_lister
    if is_safe_id(version.model_id):
        yield _build_logged_model_lister
    if is_safe_id(version.run_id):
        yield _build_run_lister


def _build_hosted_lister(transport: Transport, version: VersionLocation) -> FolderLister:
    root = urlsplit(version.uri).path.strip("/")

    def list_folder(folder: str) -> list[FileListingRow]:
        raw = transport.get(_HOSTED_ARTIFACTS_PATH, {"path": _join_path(root, folder)})
        rows = get_object_list(
            parse_json_object(b"{}" if raw is None else raw, "mlflow-artifacts"), "files"
        )
        return [{**row, "path": _join_path(folder, to_text(row.get("path")))} for row in rows]

    return list_folder


def _build_logged_model_lister(transport: Transport, version: VersionLocation) -> FolderLister:
    call = f"logged-models/{version.model_id}/artifacts/directories"
    return _build_lister(_ArtifactRoot(transport, call, {}, "artifact_directory_path"), version.uri)


def _build_run_lister(transport: Transport, version: VersionLocation) -> FolderLister:
    return _build_lister(
        _ArtifactRoot(transport, "artifacts/list", {"run_id": version.run_id}, "path"), version.uri
    )


@dataclass(frozen=True)
class _ArtifactRoot:
    """The artifact listing endpoint of a run or logged model."""

    transport: Transport
    call: str
    params: dict[str, str]
    folder: str
    """Name of the query parameter that selects a folder."""

    def fetch_listing(self, path: str) -> FileListingRow:
        """Return MLflow's listing of a folder."""
        params = {**self.params, **({self.folder: path} if path else {})}
        raw = self.transport.get(f"{_API}/{self.call}", params)
        if raw is None:
            raise _OutsideRoot
        return parse_json_object(raw, self.call)


def _build_lister(artifact_root: _ArtifactRoot, uri: str) -> FolderLister:
    """Return a function that lists the version's files under an artifact root.

    Raises:
        _OutsideRoot: The version's URI is not under the root.
    """
    root = to_text(artifact_root.fetch_listing("").get("root_uri")).rstrip("/")
    if not root or not f"{uri}/".startswith(f"{root}/"):
        raise _OutsideRoot
    prefix = uri.removeprefix(root).strip("/")

    def list_folder(folder: str) -> list[FileListingRow]:
        rows = get_object_list(artifact_root.fetch_listing(_join_path(prefix, folder)), "files")
        return [
            {**row, "path": _get_relative_path(to_text(row.get("path")), prefix)} for row in rows
        ]

    return list_folder


def walk_folders(list_folder: FolderLister) -> list[RemoteFile]:
    """Return all files, sorted by path."""
    files: list[RemoteFile] = []
    folders, entry_count = [("", 0)], 0
    while folders:
        folder, depth = folders.pop()
        for row in list_folder(folder):
            path = row["path"]
            _validate_path(path, folder)
            entry_count += 1
            if row.get("is_dir"):
                folders.append((path, depth + 1))
            else:
                files.append(RemoteFile(path, to_int(row.get("file_size"))))
        if entry_count > MAX_FILES or depth > MAX_DEPTH:
            raise RegistryRejected(
                f"The model exceeds the limit of {MAX_FILES} files and folders or {MAX_DEPTH} folder levels."
            )
    return sorted(files, key=lambda file: file.path)


def _validate_path(path: str, folder: str) -> None:
    """Reject paths outside the folder, to prevent traversal and cycles."""
    if ".." in path.split("/") or not path or not path.startswith(f"{folder}/" if folder else ""):
        raise RegistryRejected(
            f"MLflow returned an invalid artifact path {path!r}. Paths must be inside the model directory."
        )


def _get_relative_path(path: str, prefix: str) -> str:
    """Return the path relative to the prefix, or an empty (invalid) path if it is outside."""
    if not prefix:
        return path
    return path.removeprefix(f"{prefix}/") if path.startswith(f"{prefix}/") else ""


def _join_path(*parts: str) -> str:
    return "/".join(part for part in parts if part)
