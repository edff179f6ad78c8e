"""Validate the files and the exclusions of a version that is a folder.

The digest covers every file. Exclusions only limit what snapshots compare.
"""

import hashlib
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

import orjson

from catalog.errors import Conflict, InvalidInput
from catalog.models import ArtifactKind, ArtifactVersion, FileList
from common.path_patterns import matches_any_path_pattern
from common.path_syntax import describe_foreign_syntax

MAX_EXCLUSIONS: Final = 50
MAX_FILES: Final = 100_000

_FOLDER_KINDS: Final = (
    ArtifactKind.FILE,
    ArtifactKind.PACKAGE,
    ArtifactKind.MODEL,
    ArtifactKind.DATASET,
)
_SHA256: Final = re.compile(r"[0-9a-f]{64}")


def check_exclusions(kind: str, patterns: Sequence[str]) -> list[str]:
    """Return the patterns in their stored order.

    Raises:
        InvalidInput: a pattern is invalid, or the kind cannot be a folder.
    """
    if patterns and kind not in _FOLDER_KINDS:
        raise InvalidInput.for_field("exclude", f"A version of the kind {kind} is not a folder.")
    for pattern in patterns:
        if problem := describe_foreign_syntax(pattern, root="the registered folder"):
            raise InvalidInput.for_field("exclude", problem)
    return sorted(set(patterns))


def check_same_exclusions(existing: ArtifactVersion, new_version: ArtifactVersion) -> None:
    """Raise ``Conflict`` if a repeated registration has other exclusions."""
    if existing.digest == new_version.digest and (
        existing.excluded_paths != new_version.excluded_paths
    ):
        message = (
            f"{existing} is already registered with other exclusions "
            f"({', '.join(existing.excluded_paths) or 'none'}), and versions are immutable. Add "
            "--rebuild, or use another version."
        )
        raise Conflict(message, fields={"exclude": [message]})


def build_file_list(version: ArtifactVersion, files: Sequence[Any]) -> FileList:
    """Return the unsaved list of the files that are not excluded.

    Raises:
        InvalidInput: the files do not have the version's digest, or all are excluded.
    """
    if not all(map(_is_file_entry, files)):
        raise InvalidInput.for_field("files", "Each file needs exactly a path, size and sha256.")
    files = sorted(files, key=lambda file: file["path"])
    if (digest := compute_folder_digest(files)) != version.digest:
        raise InvalidInput.for_field(
            "files", f"These files have the digest {digest}, not {version.digest}."
        )
    patterns = version.excluded_paths
    compared = [file for file in files if not matches_any_path_pattern(file["path"], patterns)]
    if not compared:
        raise InvalidInput.for_field(
            "exclude", "The patterns exclude every file, so snapshots could verify nothing."
        )
    return FileList(files=compared, digest=compute_folder_digest(compared), count=len(compared))


def compute_folder_digest(files: Sequence[Mapping[str, Any]]) -> str:
    """For these types, orjson writes the canonical JSON of ``models_registry.sync.digests`` faster."""
    document = {"model": "gatehouse.model-files/v1", "files": files}
    text = orjson.dumps(document, option=orjson.OPT_SORT_KEYS)
    return f"sha256:{hashlib.sha256(text).hexdigest()}"


def _is_file_entry(file: Any) -> bool:
    match file:
        case {"path": str(path), "size": int(size), "sha256": str(digest), **others}:
            return bool(path and 0 <= size < 2**53 and _SHA256.fullmatch(digest) and not others)
    return False
