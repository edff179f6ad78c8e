"""Hashing a folder as the server hashes the files of a model."""

from __future__ import annotations

import errno
import hashlib
import json
import os
import stat
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.path_patterns import is_path_excluded

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

# What downloaders add: MLflow for a models:/ URI, and huggingface_hub for a local_dir.
_DOWNLOAD_METADATA_FILE = "registered_model_meta"
_DOWNLOAD_METADATA_FOLDER = ".cache/huggingface/"


class FolderEntry(NamedTuple):
    """A regular file, unless it has a problem."""

    path: str
    problem: str = ""
    may_have_content: bool = True
    """False for a socket, a device or a link that leads to no other file."""


class FolderContent(NamedTuple):
    files: dict[str, dict[str, Any]]
    """The path, size and SHA-256 of each file, by path."""
    problems: list[FolderEntry]


class FolderReader:
    """Reads a folder with different exclusions, and hashes each file only once.

    Links are followed, because Hugging Face's cache uses them.
    """

    def __init__(self, folder: str, ignored: Sequence[str] = ()) -> None:
        """``ignored`` has the patterns of ``snapshot --exclude``, which match from the right."""
        self.folder, self._ignored = folder, ignored
        self._hashed: dict[str, dict[str, Any]] = {}

    def has_file_count(self, count: int, exclude: Sequence[str]) -> bool:
        files = (entry for entry in self._walk("", exclude) if not entry.problem)
        return len(list(islice(files, count + 1))) == count

    def read(self, exclude: Sequence[str] = ()) -> FolderContent:
        content = FolderContent({}, [])
        for entry in self._walk("", exclude):
            if entry.problem:
                content.problems.append(entry)
                continue
            try:
                content.files[entry.path] = self._hashed.get(entry.path) or self._hash(entry.path)
            except OSError as error:
                content.problems.append(FolderEntry(entry.path, str(error.strerror)))
        return content

    def find_download_metadata(self, exclude: Sequence[str]) -> str:
        """Return a path that is left out only because downloaders add it, if there is one."""
        places = (_DOWNLOAD_METADATA_FILE, _DOWNLOAD_METADATA_FOLDER)
        if not any(os.path.lexists(os.path.join(self.folder, place)) for place in places):
            return ""
        paths = (entry.path for entry in self._walk("", exclude, with_metadata=True))
        return next(filter(self._is_download_metadata, paths), "")

    def _hash(self, path: str) -> dict[str, Any]:
        digest, size = hashlib.sha256(), 0
        with open(os.path.join(self.folder, path), "rb") as stream:
            while block := stream.read(1024 * 1024):
                digest.update(block)
                size += len(block)
        self._hashed[path] = {"path": path, "size": size, "sha256": digest.hexdigest()}
        return self._hashed[path]

    def _walk(
        self,
        path: str,
        exclude: Sequence[str],
        parents: tuple[Path, ...] = (),
        *,
        with_metadata: bool = False,
    ) -> Iterator[FolderEntry]:
        location = Path(self.folder, path)
        try:
            mode = location.stat().st_mode
            names = sorted(os.listdir(location)) if stat.S_ISDIR(mode) else []
        except OSError as error:
            is_broken_link = error.errno in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)
            problem = "It is a broken link" if is_broken_link else str(error.strerror)
            yield FolderEntry(path, problem, not is_broken_link)
            return
        if stat.S_ISREG(mode):
            yield FolderEntry(path)
        elif not stat.S_ISDIR(mode):
            yield FolderEntry(path, "It is not a regular file", may_have_content=False)
        elif (real := location.resolve()) in parents:
            yield FolderEntry(path, "It links to a folder that contains it", may_have_content=False)
        else:
            for child in (f"{path}/{name}" if path else name for name in names):
                if self._is_excluded(child, exclude):
                    continue
                if with_metadata or not self._is_download_metadata(child):
                    yield from self._walk(
                        child, exclude, (*parents, real), with_metadata=with_metadata
                    )

    def _is_download_metadata(self, path: str) -> bool:
        if path == _DOWNLOAD_METADATA_FILE:
            return os.path.isfile(os.path.join(self.folder, path))
        return path.startswith(_DOWNLOAD_METADATA_FOLDER)

    def _is_excluded(self, path: str, exclude: Sequence[str]) -> bool:
        location = Path(self.folder, path)
        return any(map(location.match, self._ignored)) or is_path_excluded(path, exclude)


def compute_folder_digest(files: Mapping[str, Any]) -> str:
    """Return the digest of the result of ``hash_folder``."""
    document = {
        "files": [files[path] for path in sorted(files)],
        "model": "gatehouse.model-files/v1",
    }
    text = json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return f"sha256:{hashlib.sha256(text.encode('utf-8', 'surrogateescape')).hexdigest()}"


def hash_folder(folder: str, exclude: Sequence[str] | None = None) -> dict[str, dict[str, Any]]:
    """Return every file in the folder.

    Args:
        exclude: where sockets and broken links may be. None for a command without that option.
    """
    content = FolderReader(folder).read()
    for entry in content.problems:
        message = f"Cannot read {os.path.join(folder, entry.path)}: {entry.problem}."
        if entry.may_have_content or exclude is None:
            raise CommandError(EXIT_USAGE, message)
        if not is_path_excluded(entry.path, exclude):
            raise CommandError(EXIT_USAGE, f"{message} Remove it, or add --exclude /{entry.path}.")
    return content.files


def compare_files(
    local: Mapping[str, Any], approved: Iterable[Mapping[str, Any]]
) -> list[tuple[str, str]]:
    """Return the kind of change and the path of each file that differs."""
    expected = {file["path"]: file for file in approved}
    changes = [("added", path) for path in sorted(local) if path not in expected]
    for path, file in expected.items():
        if local.get(path) != file:
            changes.append(("changed" if path in local else "missing", path))
    return changes
