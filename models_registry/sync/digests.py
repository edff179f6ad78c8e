"""Compute a model version's digest from its files or, failing that, its registry metadata.

``gatehouse.model-files/v1`` is the SHA-256 of the canonical JSON of ``{"model":
"gatehouse.model-files/v1", "files": [{"path", "size", "sha256"}, …]}``, with files sorted by path.
Anyone with the files can recompute it.
"""

import hashlib
import reprlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

import yaml
from django.conf import settings

from common.canonical import canonical_event_bytes
from models_registry.clients.base import (
    CredentialsRejected,
    ModelRegistry,
    NoModelAtSource,
    RegistryError,
    RegistryRejected,
    RemoteFile,
    VersionLocation,
)
from models_registry.models import ModelVersion
from models_registry.models.problems import VersionProblem

MLMODEL_FILE_NAME: Final = "MLmodel"
MAX_MLMODEL_BYTES: Final = 1024 * 1024
"""A larger MLmodel file is hashed but not parsed."""
MAX_SAFE_INTEGER: Final = 2**53 - 1
"""Larger integers are stored as strings, because some JSON parsers lose precision."""
# Errors that PyYAML raises for odd input, such as invalid dates, `!!bool maybe` or deep nesting.
_YAML_ERRORS: Final = (
    yaml.YAMLError,
    ValueError,
    LookupError,
    ArithmeticError,
    AttributeError,
    TypeError,
    RecursionError,
)
# YAML aliases let a small file expand to a huge value, so limit how much is rendered.
_BOUNDED_REPR: Final = reprlib.Repr()
_BOUNDED_REPR.maxlevel = 4
_BOUNDED_REPR.maxdict = _BOUNDED_REPR.maxlist = _BOUNDED_REPR.maxtuple = _BOUNDED_REPR.maxset = 20
_BOUNDED_REPR.maxstring = _BOUNDED_REPR.maxother = 200


class _Loader(yaml.SafeLoader):
    """A safe loader without merge keys, which can expand exponentially. MLflow never writes them."""

    def flatten_mapping(self, node: yaml.MappingNode) -> None:
        """Leave ``<<`` unprocessed so that it is rejected as an unknown key."""


@dataclass
class FileScan:
    """The result of reading a version's files.

    Attributes:
        uri: The download URI.
        sentence: What the digest covers, or why the files could not be read.
        files: The files with their digests, or None if they could not be read.
        description: The parsed MLmodel file. Empty if there is none.
        remarks: Warnings about the files.
        is_pinned: Whether any file's digest is the store's own, so the file was not read.
    """

    uri: str
    sentence: str
    files: list[dict[str, Any]] | None = None
    description: Mapping[str, Any] = field(default_factory=dict)
    remarks: list[str] = field(default_factory=list)
    is_pinned: bool = False
    problem: VersionProblem | None = None

    @property
    def size(self) -> int | None:
        """Total size in bytes."""
        return None if self.files is None else sum(file["size"] for file in self.files)


def read_files(
    client: ModelRegistry,
    version: VersionLocation,
    *,
    on_progress: Callable[[], None] = lambda: None,
) -> FileScan:
    """Stream a version's files and compute their digests.

    Args:
        on_progress: Called before each file and after each block, to renew a lease.

    Raises:
        RegistryUnavailable: The registry did not respond. A retry may succeed.
        RegistryServerError: The registry cannot read the files, temporarily or permanently.
        CredentialsRejected: The secret is wrong or has expired.
    """
    if not version.uri:
        return FileScan(
            "", "The files were not read because the registry returned no download URI."
        )
    try:
        return _scan_files(client, version, on_progress)
    except NoModelAtSource as error:
        scan = build_unreadable_scan(client, version, error.sentence)
        return replace(scan, problem=VersionProblem.NO_MODEL_AT_SOURCE)
    except CredentialsRejected:
        raise  # a valid secret may be able to read them
    except RegistryRejected as error:
        return build_unreadable_scan(client, version, error.sentence)


def build_unreadable_scan(client: ModelRegistry, version: VersionLocation, reason: str) -> FileScan:
    """Return the result for a version whose files cannot be read."""
    return _scan_mlmodel_only(client, version, f"The files could not be read: {reason}")


def read_mlmodel(client: ModelRegistry, version: VersionLocation) -> Mapping[str, Any]:
    """Return the parsed MLmodel file, or nothing if it cannot be read."""
    return _scan_mlmodel_only(client, version, "").description


def is_pinned(file: RemoteFile) -> bool:
    """Return whether the store's listing identifies the content, so the file need not be read."""
    return bool(file.sha256) and file.size is not None and file.path != MLMODEL_FILE_NAME


def compute_files_digest(files: list[dict[str, Any]]) -> str:
    return _digest({"model": "gatehouse.model-files/v1", "files": files})


def compute_metadata_digest(version: ModelVersion) -> str:
    """Return the digest of a version's registry metadata, for use when its files are unreadable."""
    registered = version.registered_at
    return _digest(
        {
            "model": "gatehouse.model-record/v1",
            "registry": version.model.registry.tracking_url,
            "name": version.model.name,
            "version": version.number,
            "registered_at": registered.isoformat() if registered else None,
            "source": version.source,
            "run": version.run_id,
        }
    )


def parse_flavors(description: Mapping[str, Any]) -> dict[str, Any]:
    """Return the flavors in an MLmodel file, with their fields converted to scalars."""
    flavours = description.get("flavors")
    if not isinstance(flavours, dict):
        return {}
    return {
        _to_text(name)[:100]: {
            _to_text(key)[:100]: _to_scalar(value) for key, value in members.items()
        }
        for name, members in list(flavours.items())[:50]
        if isinstance(members, dict)
    }


def parse_model_signature(description: Mapping[str, Any]) -> dict[str, Any]:
    """Return inputs, outputs and parameters of an MLmodel file: ``[{"name", "type"}, …]`` each."""
    signature = description.get("signature")
    if not isinstance(signature, dict):
        return {}
    parts = {part: _parse_columns(signature.get(part)) for part in ("inputs", "outputs", "params")}
    return {part: columns for part, columns in parts.items() if columns}


def _scan_files(
    client: ModelRegistry, version: VersionLocation, on_progress: Callable[[], None]
) -> FileScan:
    uri, remote_files = version.uri, client.files(version)
    if not remote_files:
        return FileScan(uri, "The registry lists no files for this version.")
    limit = settings.MODEL_FILES_MAX_BYTES
    pinned = [file for file in remote_files if is_pinned(file)]
    unpinned = [file for file in remote_files if not is_pinned(file)]
    reported_size = sum(file.size or 0 for file in unpinned)
    too_large = f"The files exceed the limit of {limit} bytes per model."
    if reported_size > limit:
        return _scan_mlmodel_only(client, version, too_large)
    scan, size = FileScan(uri, "", is_pinned=bool(pinned)), 0
    scan.files = [{"path": file.path, "size": file.size, "sha256": file.sha256} for file in pinned]
    for file in unpinned:
        digest, length, mlmodel_bytes = hashlib.sha256(), 0, b""
        on_progress()
        for block in client.read(version, file.path):
            digest.update(block)
            length += len(block)
            size += len(block)
            if size > limit:
                return _scan_mlmodel_only(client, version, too_large)
            if file.path == MLMODEL_FILE_NAME and length <= MAX_MLMODEL_BYTES:
                mlmodel_bytes += block
            on_progress()
        scan.files.append({"path": file.path, "size": length, "sha256": digest.hexdigest()})
        if file.path == MLMODEL_FILE_NAME:
            scan.description = _parse_mlmodel(mlmodel_bytes, scan.remarks)
    scan.files.sort(key=lambda file: file["path"])
    scan.sentence = f"The digest covers the model's {len(scan.files)} files ({scan.size} bytes)."
    scan.sentence += f" The store's SHA-256 was used for {len(pinned)} of them." if pinned else ""
    return scan


def _scan_mlmodel_only(client: ModelRegistry, version: VersionLocation, message: str) -> FileScan:
    """Read only the MLmodel file, which has a fixed path and identifies the model format."""
    scan, mlmodel_bytes = FileScan(version.uri, message), b""
    try:
        for block in client.read(version, MLMODEL_FILE_NAME):
            mlmodel_bytes += block
            if len(mlmodel_bytes) > MAX_MLMODEL_BYTES:
                return scan
    except RegistryError:
        return scan
    scan.description = _parse_mlmodel(mlmodel_bytes, scan.remarks)
    return scan


def _parse_mlmodel(raw: bytes, remarks: list[str]) -> Mapping[str, Any]:
    try:
        document = _load_yaml(raw.decode())
    except _YAML_ERRORS:
        document = None
    if isinstance(document, dict):
        return document
    remarks.append("The MLmodel file is not valid YAML, so the flavors and signature are unknown.")
    return {}


def _load_yaml(source: str) -> Any:
    return yaml.load(source, Loader=_Loader)  # noqa: S506 -- a safe loader


def _parse_columns(schema: object) -> list[dict[str, Any]]:
    if isinstance(schema, str):
        try:
            schema = _load_yaml(schema)  # JSON inside of YAML
        except _YAML_ERRORS:
            return []
    rows = [row for row in schema if isinstance(row, dict)] if isinstance(schema, list) else []
    return [_parse_column(row) for row in rows[:1000]]


def _parse_column(row: Mapping[str, Any]) -> dict[str, Any]:
    column: dict[str, Any] = {"name": _to_text(row.get("name")), "type": _get_column_type(row)}
    if row.get("required") is False or row.get("optional") is True:  # the latter before MLflow 2.10
        column["required"] = False
    return column


def _get_column_type(row: Mapping[str, Any]) -> str:
    tensor = row.get("tensor-spec")
    if isinstance(tensor, dict):
        return f"tensor {_to_text(tensor.get('dtype'))} {_to_text(tensor.get('shape'))}"
    return _to_text(row.get("type"))


def _to_scalar(value: object) -> Any:
    if value is None or isinstance(value, bool):
        return value
    return value if isinstance(value, int) and abs(value) <= MAX_SAFE_INTEGER else _to_text(value)


def _to_text(value: object) -> str:
    """Convert any YAML value to a bounded string that PostgreSQL can store."""
    if value is None:
        return ""
    try:
        text = value if isinstance(value, str) else _BOUNDED_REPR.repr(value)
    except ValueError:  # Python does not format integers with more than 4,300 digits
        text = "a number too large to be written"
    return text[:500].encode("utf-8", "replace").decode().replace("\x00", "�")


def _digest(document: dict[str, Any]) -> str:
    return f"sha256:{hashlib.sha256(canonical_event_bytes(document)).hexdigest()}"
