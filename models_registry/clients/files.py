"""List and read a model version's files through the tracking server.

MLflow 3.17 has no endpoint that lists a version's files. It can list the artifacts it hosts
(``mlflow-artifacts:``) and, in other stores, those of a logged model or a run. It serves each file
of a version to any account that can read the model. See ``_list_artifacts_mlflow_artifacts``,
``_list_logged_model_artifacts``, ``list_artifacts_impl`` and ``get_model_version_artifact_handler``
in mlflow/server/handlers.py.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import urlsplit

from models_registry.clients.mlflow_json import document_of, is_plain, listed, text, whole
from models_registry.clients.port import (
    FileSeen,
    NotShown,
    RegistryErred,
    RegistryRefused,
    StoredVersion,
)
from models_registry.clients.transport import Transport

MOST_FILES: Final = 10_000
DEEPEST: Final = 20
_API: Final = "/api/2.0/mlflow"
_KEPT: Final = "/api/2.0/mlflow-artifacts/artifacts"
_FILE: Final = "/model-versions/get-artifact"
_KEPT_SCHEME: Final = "mlflow-artifacts"

Row = dict[str, Any]
ListFolder = Callable[[str], list[Row]]
"""Lists a folder of the version (empty for the root). Returned paths are relative to the root."""


def is_kept(uri: str) -> bool:
    """Return whether MLflow hosts the files itself, which guarantees that it can read them."""
    return urlsplit(uri).scheme == _KEPT_SCHEME


def files_of(transport: Transport, version: StoredVersion) -> list[FileSeen]:
    """Return a version's files, sorted by path.

    Raises:
        RegistryRejected: The account cannot list the files, or they exceed the count or depth
            limit.
        RegistryServerError: MLflow cannot reach the artifact store.
    """
    errors: list[NotShown | RegistryErred] = []
    for open_listing in _listings(version):
        try:
            return _walk(open_listing(transport, version))
        except _Elsewhere:
            continue
        except (NotShown, RegistryErred) as error:
            errors.append(error)
    if errors:
        raise errors[0]
    raise RegistryRefused(
        "MLflow can only list the files of a run or a logged model, and this version's files "
        "belong to neither."
    )


def read_file(transport: Transport, version: StoredVersion, path: str) -> Iterator[bytes]:
    """Yield the bytes of one file."""
    params = {"name": version.model, "version": str(version.number), "path": path}
    yield from transport.stream(_FILE, params)


class _Elsewhere(Exception):
    """The version's files are not under the listed artifact root."""


def _listings(
    version: StoredVersion,
) -> Iterator[Callable[[Transport, StoredVersion], ListFolder]]:
    if is_kept(version.uri):
        yield _by_path
    if is_plain(version.model_id):
        yield _of_logged_model
    if is_plain(version.run_id):
        yield _of_run


def _by_path(transport: Transport, version: StoredVersion) -> ListFolder:
    root = urlsplit(version.uri).path.strip("/")

    def list_folder(folder: str) -> list[Row]:
        raw = transport.get(_KEPT, {"path": _joined(root, folder)})
        rows = listed(document_of(b"{}" if raw is None else raw, "mlflow-artifacts"), "files")
        return [{**row, "path": _joined(folder, text(row.get("path")))} for row in rows]

    return list_folder


def _of_logged_model(transport: Transport, version: StoredVersion) -> ListFolder:
    call = f"logged-models/{version.model_id}/artifacts/directories"
    return _below(_Place(transport, call, {}, "artifact_directory_path"), version.uri)


def _of_run(transport: Transport, version: StoredVersion) -> ListFolder:
    return _below(
        _Place(transport, "artifacts/list", {"run_id": version.run_id}, "path"), version.uri
    )


@dataclass(frozen=True)
class _Place:
    """The artifact listing endpoint of a run or logged model."""

    transport: Transport
    call: str
    asked: dict[str, str]
    folder: str
    """Name of the query parameter that selects a folder."""

    def answer(self, path: str) -> Row:
        """Return MLflow's listing of a folder."""
        params = {**self.asked, **({self.folder: path} if path else {})}
        raw = self.transport.get(f"{_API}/{self.call}", params)
        if raw is None:
            raise _Elsewhere
        return document_of(raw, self.call)


def _below(artifact_root: _Place, uri: str) -> ListFolder:
    """Return a function that lists the version's files under an artifact root.

    Raises:
        _OutsideRoot: The version's URI is not under the root.
    """
    root = text(artifact_root.answer("").get("root_uri")).rstrip("/")
    if not root or not f"{uri}/".startswith(f"{root}/"):
        raise _Elsewhere
    prefix = uri.removeprefix(root).strip("/")

    def list_folder(folder: str) -> list[Row]:
        rows = listed(artifact_root.answer(_joined(prefix, folder)), "files")
        return [{**row, "path": _inside(text(row.get("path")), prefix)} for row in rows]

    return list_folder


def _walk(list_folder: ListFolder) -> list[FileSeen]:
    files: list[FileSeen] = []
    folders, entry_count = [("", 0)], 0
    while folders:
        folder, depth = folders.pop()
        for row in list_folder(folder):
            path = row["path"]
            _refuse_path(path, folder)
            entry_count += 1
            if row.get("is_dir"):
                folders.append((path, depth + 1))
            else:
                files.append(FileSeen(path, whole(row.get("file_size"))))
        if entry_count > MOST_FILES or depth > DEEPEST:
            raise RegistryRefused(
                f"The model exceeds the limit of {MOST_FILES} files and folders or {DEEPEST} folder levels."
            )
    return sorted(files, key=lambda file: file.path)


def _refuse_path(path: str, folder: str) -> None:
    """Reject paths outside the folder, to prevent traversal and cycles."""
    if ".." in path.split("/") or not path or not path.startswith(f"{folder}/" if folder else ""):
        raise RegistryRefused(
            f"MLflow returned an invalid artifact path {path!r}. Paths must be inside the model directory."
        )


def _inside(path: str, prefix: str) -> str:
    """Return the path relative to the prefix, or an empty (invalid) path if it is outside."""
    if not prefix:
        return path
    return path.removeprefix(f"{prefix}/") if path.startswith(f"{prefix}/") else ""


def _joined(*parts: str) -> str:
    return "/".join(part for part in parts if part)
