"""Compute a model version's digest from its files or, failing that, its MLflow metadata.

``gatehouse.model-files/v1`` is the SHA-256 of the canonical JSON of ``{"model":
"gatehouse.model-files/v1", "files": [{"path", "size", "sha256"}, …]}``, with files sorted by path.
Anyone with the files can recompute it.
"""

import hashlib
import reprlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import yaml
from django.conf import settings

from common.canonical import canonical_event_bytes
from models_registry.clients.port import (
    ModelRegistry,
    RegistryError,
    RegistryRefused,
    StoredVersion,
)
from models_registry.models import ModelVersion

MLMODEL: Final = "MLmodel"
LARGEST_MLMODEL: Final = 1024 * 1024
"""A larger MLmodel file is hashed but not parsed."""
LARGEST_WHOLE: Final = 2**53 - 1
"""Larger integers are stored as strings, because some JSON parsers lose precision."""
# Errors that PyYAML raises for odd input, such as invalid dates, `!!bool maybe` or deep nesting.
_UNREADABLE: Final = (
    yaml.YAMLError,
    ValueError,
    LookupError,
    ArithmeticError,
    AttributeError,
    TypeError,
    RecursionError,
)
# YAML aliases let a small file expand to a huge value, so limit how much is rendered.
_SHORTLY: Final = reprlib.Repr()
_SHORTLY.maxlevel = 4
_SHORTLY.maxdict = _SHORTLY.maxlist = _SHORTLY.maxtuple = _SHORTLY.maxset = 20
_SHORTLY.maxstring = _SHORTLY.maxother = 200


class _Loader(yaml.SafeLoader):
    """A safe loader without merge keys, which can expand exponentially. MLflow never writes them."""

    def flatten_mapping(self, node: yaml.MappingNode) -> None:
        """Leave ``<<`` unprocessed so that it is rejected as an unknown key."""


@dataclass
class FilesRead:
    """The result of reading a version's files.

    Attributes:
        uri: The download URI.
        sentence: What the digest covers, or why the files could not be read.
        files: The files with their digests, or None if they could not be read.
        description: The parsed MLmodel file. Empty if there is none.
        remarks: Warnings about the files.
    """

    uri: str
    sentence: str
    files: list[dict[str, Any]] | None = None
    description: Mapping[str, Any] = field(default_factory=dict)
    remarks: list[str] = field(default_factory=list)

    @property
    def size(self) -> int | None:
        """Total size in bytes."""
        return None if self.files is None else sum(file["size"] for file in self.files)


def read_files(
    client: ModelRegistry, version: StoredVersion, *, tell: Callable[[], None] = lambda: None
) -> FilesRead:
    """Stream a version's files and compute their digests.

    Args:
        tell: Called before each file and after each block, to renew a lease.

    Raises:
        RegistryUnavailable: MLflow did not respond. A retry may succeed.
        RegistryServerError: MLflow cannot read the files, temporarily or permanently.
    """
    if not version.uri:
        return FilesRead("", "The files were not read because MLflow returned no download URI.")
    try:
        return _read(client, version, tell)
    except RegistryRefused as error:
        return without_files(client, version, error.sentence)


def without_files(client: ModelRegistry, version: StoredVersion, reason: str) -> FilesRead:
    """Return the result for a version whose files cannot be read."""
    return _described_alone(client, version, f"The files could not be read: {reason}")


def digest_of_files(files: list[dict[str, Any]]) -> str:
    """Return the digest of a model by its files."""
    return _digest({"model": "gatehouse.model-files/v1", "files": files})


def digest_of_record(version: ModelVersion) -> str:
    """Return the digest of a version's MLflow metadata, for use when its files are unreadable."""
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


def flavours_of(description: Mapping[str, Any]) -> dict[str, Any]:
    """Return the flavors in an MLmodel file, with their fields converted to scalars."""
    flavours = description.get("flavors")
    if not isinstance(flavours, dict):
        return {}
    return {
        _words(name)[:100]: {_words(key)[:100]: _plain(value) for key, value in members.items()}
        for name, members in list(flavours.items())[:50]
        if isinstance(members, dict)
    }


def signature_of(description: Mapping[str, Any]) -> dict[str, Any]:
    """Return inputs, outputs and parameters of an MLmodel file: ``[{"name", "type"}, …]`` each."""
    signature = description.get("signature")
    if not isinstance(signature, dict):
        return {}
    parts = {part: _columns(signature.get(part)) for part in ("inputs", "outputs", "params")}
    return {part: columns for part, columns in parts.items() if columns}


def _read(
    client: ModelRegistry, version: StoredVersion, on_progress: Callable[[], None]
) -> FilesRead:
    uri, remote_files = version.uri, client.files(version)
    if not remote_files:
        return FilesRead(uri, "MLflow lists no files for this version.")
    limit = settings.MODEL_FILES_MAX_BYTES
    reported_size = sum(file.size or 0 for file in remote_files)
    too_large = f"The files exceed the limit of {limit} bytes per model."
    if reported_size > limit:
        return _described_alone(client, version, too_large)
    scan = FilesRead(uri, "")
    scan.files, size = [], 0
    for file in remote_files:
        digest, length, mlmodel_bytes = hashlib.sha256(), 0, b""
        on_progress()
        for block in client.read(version, file.path):
            digest.update(block)
            length += len(block)
            size += len(block)
            if size > limit:
                return _described_alone(client, version, too_large)
            if file.path == MLMODEL and length <= LARGEST_MLMODEL:
                mlmodel_bytes += block
            on_progress()
        scan.files.append({"path": file.path, "size": length, "sha256": digest.hexdigest()})
        if file.path == MLMODEL:
            scan.description = _described(mlmodel_bytes, scan.remarks)
    scan.sentence = f"The digest covers the model's {len(scan.files)} files ({size} bytes)."
    return scan


def _described_alone(client: ModelRegistry, version: StoredVersion, message: str) -> FilesRead:
    """Read only the MLmodel file, which has a fixed path and identifies the model format."""
    scan, mlmodel_bytes = FilesRead(version.uri, message), b""
    try:
        for block in client.read(version, MLMODEL):
            mlmodel_bytes += block
            if len(mlmodel_bytes) > LARGEST_MLMODEL:
                return scan
    except RegistryError:
        return scan
    scan.description = _described(mlmodel_bytes, scan.remarks)
    return scan


def _described(raw: bytes, remarks: list[str]) -> Mapping[str, Any]:
    try:
        document = _yaml(raw.decode())
    except _UNREADABLE:
        document = None
    if isinstance(document, dict):
        return document
    remarks.append("The MLmodel file is not valid YAML, so the flavors and signature are unknown.")
    return {}


def _yaml(source: str) -> Any:
    return yaml.load(source, Loader=_Loader)  # noqa: S506 -- a safe loader


def _columns(schema: object) -> list[dict[str, str]]:
    if isinstance(schema, str):
        try:
            schema = _yaml(schema)  # JSON inside of YAML
        except _UNREADABLE:
            return []
    rows = [row for row in schema if isinstance(row, dict)] if isinstance(schema, list) else []
    return [{"name": _words(row.get("name")), "type": _type_of(row)} for row in rows[:1000]]


def _type_of(row: Mapping[str, Any]) -> str:
    tensor = row.get("tensor-spec")
    if isinstance(tensor, dict):
        return f"tensor {_words(tensor.get('dtype'))} {_words(tensor.get('shape'))}"
    return _words(row.get("type"))


def _plain(value: object) -> Any:
    if value is None or isinstance(value, bool):
        return value
    return value if isinstance(value, int) and abs(value) <= LARGEST_WHOLE else _words(value)


def _words(value: object) -> str:
    """Convert any YAML value to a bounded string that PostgreSQL can store."""
    if value is None:
        return ""
    try:
        text = value if isinstance(value, str) else _SHORTLY.repr(value)
    except ValueError:  # Python does not format integers with more than 4,300 digits
        text = "a number too large to be written"
    return text[:500].encode("utf-8", "replace").decode().replace("\x00", "�")


def _digest(document: dict[str, Any]) -> str:
    return f"sha256:{hashlib.sha256(canonical_event_bytes(document)).hexdigest()}"
