"""Compare a version's files in the store with those recorded at import, reading as little as possible.

A file is not read if the store gives its SHA-256, or the same fingerprint (a checksum or ETag) as
when Gatehouse last read it and found it unchanged.
"""

import hashlib
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from models_registry.clients.base import (
    FingerprintSource,
    ModelRegistry,
    RemoteFile,
    VersionLocation,
)
from models_registry.models import ModelVersion
from models_registry.sync.digests import is_pinned

_MAX_NAMED_FILES: Final = 5
_BYTECODE: Final = re.compile(r"(?:\A|/)__pycache__/[^/]+\.pyc\Z")


@dataclass(frozen=True)
class FileComparison:
    """The result of comparing a version's files.

    Attributes:
        problem: How the files differ, or why they could not be compared. Empty if they match.
        summary: How the files were compared.
        fingerprints: The fingerprints of the matching files, by path.
        recurring_bytes: The size of the files that the next check must read again.
    """

    problem: str = ""
    is_different: bool = False
    is_unreadable: bool = False
    summary: str = ""
    fingerprints: Mapping[str, str] = field(default_factory=dict)
    recurring_bytes: int = 0


def compare_files(
    client: ModelRegistry,
    location: VersionLocation,
    version: ModelVersion,
    on_progress: Callable[[], None],
) -> FileComparison:
    """Compare the files at the location with the version's.

    Raises:
        RegistryError: The files could not be listed or read.
    """
    expected = {file["path"]: file for file in version.files}
    listed = {file.path: file for file in client.files(location)}
    common = [file for path, file in listed.items() if path in expected]
    changed = {
        file.path
        for file in common
        if is_pinned(file) and file.sha256 != expected[file.path]["sha256"]
    }
    unpinned, known = [file for file in common if not is_pinned(file)], version.file_fingerprints
    current = _get_fingerprints(client, location, unpinned, known, on_progress)
    fingerprints = {path: value for path, value in current.items() if known.get(path) == value}
    to_read = {file.path for file in unpinned} - set(fingerprints)
    for path in sorted(to_read):
        on_progress()
        if not _has_content(client.read(location, path), expected[path], on_progress):
            changed.add(path)
    if matched := (to_read - changed) & set(current):
        # A file may have been replaced between its fingerprint and its download.
        again = [file for file in client.files(location) if file.path in matched]
        later = _get_fingerprints(client, location, again, current, on_progress)
        fingerprints |= {path: value for path, value in later.items() if current[path] == value}
    differences = _describe_differences(
        changed=changed, missing=set(expected) - set(listed), added=set(listed) - set(expected)
    )
    summary = (
        f"Compared {len(common) - len(to_read)} of {len(expected)} files by the store's checksums "
        f"or ETags, and read {len(to_read)}."
    )
    if without := {
        path for path in to_read - set(fingerprints) - changed if expected[path]["size"]
    }:
        summary += f" Files without either are read at every check: {len(without)}."
    return FileComparison(
        problem=differences and f"The files of {version} changed after import. {differences}",
        is_different=bool(differences),
        summary=summary,
        fingerprints=fingerprints,
        recurring_bytes=sum(expected[path]["size"] for path in without | changed),
    )


def _get_fingerprints(
    client: ModelRegistry,
    location: VersionLocation,
    files: Sequence[RemoteFile],
    known: Mapping[str, str],
    on_progress: Callable[[], None],
) -> dict[str, str]:
    fingerprints = {file.path: file.fingerprint for file in files if file.fingerprint}
    if isinstance(client, FingerprintSource):
        for path, fingerprint in client.fingerprints(location, files, known):
            fingerprints[path] = fingerprint
            on_progress()
    return fingerprints


def _has_content(
    blocks: Iterable[bytes], expected: Mapping[str, Any], on_progress: Callable[[], None]
) -> bool:
    """Hash a stream, and stop as soon as it is longer than the expected file."""
    digest, size = hashlib.sha256(), 0
    for block in blocks:
        size += len(block)
        if size > expected["size"]:
            return False
        digest.update(block)
        on_progress()
    return bool(digest.hexdigest() == expected["sha256"])


def _describe_differences(**groups: set[str]) -> str:
    sentences = []
    for label, paths in groups.items():
        names = ", ".join(path[:200] for path in sorted(paths)[:_MAX_NAMED_FILES])
        if (more := len(paths) - _MAX_NAMED_FILES) > 0:
            names += f" and {more} more"
        if paths:
            sentences.append(f"{label.capitalize()}: {names}.")
    if any(_BYTECODE.search(path) for paths in groups.values() for path in paths):
        sentences.append(
            "Python writes __pycache__ when it loads a model's code from a shared directory, and runs it "
            "instead of the source. Delete the added bytecode, and load models with "
            "PYTHONDONTWRITEBYTECODE=1 or from a read-only mount."
        )
    return " ".join(sentences)
