"""Validate the files and the exclusions of a version that is a folder.

The digest covers every file. Exclusions only limit what snapshots compare.
"""

import hashlib
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, TypeAlias

import orjson

from catalog.errors import Conflict, InvalidInput
from catalog.models import ArtifactKind, ArtifactVersion, FileList
from common.hooks import Hook

MAX_EXCLUSIONS: Final = 50
MAX_FILES: Final = 100_000

PathMatcher: TypeAlias = Callable[[Sequence[str]], Callable[[str], bool]]
PATH_MATCHER: Final = Hook[PathMatcher]("path matcher")
"""Given patterns in the syntax of approval rules, returns a function that tests a path."""

_FOLDER_KINDS: Final = (
    ArtifactKind.FILE,
    ArtifactKind.PACKAGE,
    ArtifactKind.MODEL,
    ArtifactKind.DATASET,
)
_SHA256: Final = re.compile(r"[0-9a-f]{64}")
_FOREIGN_SYNTAX: Final = {
    r"\A\s|\s\Z|[\x00-\x1f]": "Remove the line breaks and the spaces around it.",
    r"\A['\"`]|['\"`]\Z": "Remove the quotes.",
    r"\A[!#]": "Negations and comments are not supported.",
    r"\A\^|\$\Z|\(.*\|.*\)|\\[.dw]": (
        "Regular expressions are not supported. Use * and **, as in *.log."
    ),
    r"\s@": "Remove the owner.",
    r"[,;|{}]|\s[*/]|/\s": "Give each pattern separately. For a special character in a name, use ?.",
    r"\\": "Separate folders with /.",
    r"\A(~|[A-Za-z]:)/|(\A|/)\.\.(/|\Z)|\A(\./)?/*\Z|//|/\.(/|\Z)|\A\.\Z": (
        "Name a path inside the registered folder, such as /log."
    ),
    r"[^/]\*\*|\*\*[^/]": "Put ** between slashes, as in cache/**/*.tmp.",
}
"""Syntax that would silently match nothing, and its fix."""


def check_exclusions(kind: str, patterns: Sequence[str]) -> list[str]:
    """Return the patterns in their stored order.

    Raises:
        InvalidInput: a pattern is invalid, or the kind cannot be a folder.
    """
    if patterns and kind not in _FOLDER_KINDS:
        raise InvalidInput.for_field("exclude", f"A version of the kind {kind} is not a folder.")
    for pattern in patterns:
        for syntax, fix in _FOREIGN_SYNTAX.items():
            if re.search(syntax, pattern):
                raise InvalidInput.for_field("exclude", f"Invalid path pattern {pattern!r}. {fix}")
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
    is_excluded = PATH_MATCHER.load()(version.excluded_paths)
    if not (compared := [file for file in files if not is_excluded(file["path"])]):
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
