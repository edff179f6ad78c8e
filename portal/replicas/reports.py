"""What a process sees of the shared storage and keys, and how two processes differ."""

import hmac
import os
import socket
import uuid
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from django.conf import settings
from django.core.files.base import ContentFile
from django.core.files.storage import Storage, storages

from assurance.packs.errors import PackBuildError
from assurance.packs.signing_key import load_or_create_pack_key
from audit.publishing.location import get_log_root
from audit.publishing.paths import CHECKPOINT_FILE
from common.storage.files import iter_files

MARKER_FOLDER: Final = ".gatehouse-markers"
"""Contains files with random names, so that processes with the same storage see a common name."""
STORAGE_NAMES: Final = {"evidence": "evidence storage", "packs": "pack storage"}
ROLES_WITH_FILES: Final = ("web", "worker")


@dataclass(frozen=True, kw_only=True)
class ReplicaReport:
    """One process's view. It contains no secrets.

    Attributes:
        fingerprints: For each key, the value in use followed by other accepted values. For each
            storage, its markers.
        sees_log: Whether a published checkpoint exists, or None if the storage is unreadable.
        pack_key: The pack key's fingerprint. Empty if the process has none.
        errors: Why a storage could not be used.
        is_admitted: Whether the process has passed the startup check.
    """

    role: str
    host: str
    process_id: int
    fingerprints: dict[str, list[str]]
    sees_log: bool | None = None
    pack_key: str = ""
    errors: list[str] = field(default_factory=list)
    is_admitted: bool = False

    @property
    def name(self) -> str:
        return f"{self.role} on {self.host}"

    def is_same_process(self, other: ReplicaReport) -> bool:
        return (self.name, self.process_id) == (other.name, other.process_id)

    def find_differences(self, other: ReplicaReport) -> list[str]:
        """Return the keys and storages that differ.

        During a key rotation, it is enough that each process accepts the key that the other uses.
        """
        return [
            name
            for name, own in self.fingerprints.items()
            if (theirs := other.fingerprints.get(name)) and not _agree(name, own, theirs)
        ]


def _agree(name: str, own: list[str], theirs: list[str]) -> bool:
    if name in STORAGE_NAMES.values():
        return not set(own).isdisjoint(theirs)
    return own[0] in theirs and theirs[0] in own


def build_report(role: str) -> ReplicaReport:
    """Inspect this process's keys and storage. Runs no queries."""
    fingerprints = {
        "SECRET_KEY": _fingerprint([settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS]),
        "PRIVACY_KEY": _fingerprint(settings.PRIVACY_KEY.split()),
    }
    errors, sees_log = [], None
    for alias, name in STORAGE_NAMES.items() if role in ROLES_WITH_FILES else ():
        try:
            fingerprints[name] = _list_or_create_markers(storages[alias])
        except OSError as error:
            errors.append(f"Cannot use the {name}: {error.strerror}.")
    try:
        sees_log = (get_log_root() / CHECKPOINT_FILE).is_file()
    except OSError as error:
        errors.append(f"Cannot read the published log: {error.strerror}.")
    return ReplicaReport(
        role=role,
        host=socket.gethostname(),
        process_id=os.getpid(),
        fingerprints=fingerprints,
        sees_log=sees_log,
        pack_key=_read_pack_key_fingerprint() if role == "worker" else "",
        errors=errors,
    )


def _fingerprint(keys: Iterable[str]) -> list[str]:
    return [hmac.digest(key.encode(), b"gatehouse replica", "sha256")[:8].hex() for key in keys]


def _list_or_create_markers(storage: Storage) -> list[str]:
    """Return the storage's markers, after adding one if it has none.

    Processes that start together may each add one. None is overwritten, and each process lists them
    after it writes, so of any two processes at least one sees the other's marker.
    """
    with suppress(FileNotFoundError):
        if markers := _list_markers(storage):
            return markers
    storage.save(f"{MARKER_FOLDER}/{uuid.uuid4().hex}", ContentFile(b"Gatehouse\n"))
    return _list_markers(storage)


def _list_markers(storage: Storage) -> list[str]:
    return [file.name for file in iter_files(storage, MARKER_FOLDER)]


def _read_pack_key_fingerprint() -> str:
    path = Path(settings.PACK_KEY_FILE)
    try:
        return load_or_create_pack_key(path).fingerprint if path.exists() else ""
    except PackBuildError, OSError:
        return ""
