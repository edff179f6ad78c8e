"""Hashing a folder as the server hashes the files of a model."""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from integrations.cli.src.errors import EXIT_USAGE, CommandError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

# What downloaders add: MLflow for a models:/ URI, and huggingface_hub for a local_dir.
_DOWNLOAD_METADATA_FILE = "registered_model_meta"
_DOWNLOAD_METADATA_FOLDER = ".cache/huggingface/"


def compute_folder_digest(files: Mapping[str, Any]) -> str:
    """Return the digest of the result of ``hash_folder``."""
    document = {
        "files": [files[path] for path in sorted(files)],
        "model": "gatehouse.model-files/v1",
    }
    text = json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return f"sha256:{hashlib.sha256(text.encode('utf-8', 'surrogateescape')).hexdigest()}"


def hash_folder(folder: str, excluded: Sequence[str] = ()) -> dict[str, dict[str, Any]]:
    """Return the path, size and SHA-256 of each file in the folder, by path."""
    files = {}
    try:
        for file in iter_folder_files(Path(folder), excluded):
            path = file.relative_to(folder).as_posix()
            if path == _DOWNLOAD_METADATA_FILE or path.startswith(_DOWNLOAD_METADATA_FOLDER):
                continue
            digest, size = hashlib.sha256(), 0
            with file.open("rb") as stream:
                while block := stream.read(1024 * 1024):
                    digest.update(block)
                    size += len(block)
            files[path] = {"path": path, "size": size, "sha256": digest.hexdigest()}
    except OSError as error:
        raise CommandError(
            EXIT_USAGE, f"Cannot read {error.filename}: {error.strerror}."
        ) from error
    return files


def iter_folder_files(
    folder: Path, excluded: Sequence[str], parents: tuple[Path, ...] = ()
) -> Iterator[Path]:
    """Yield the files under a folder. Links are followed, because Hugging Face's cache uses them."""
    if folder.resolve() in parents:
        raise CommandError(EXIT_USAGE, f"{folder} links to a folder that contains it.")
    for name in sorted(os.listdir(folder)):
        entry = folder / name
        if any(map(entry.match, excluded)):
            continue
        if entry.is_dir():
            yield from iter_folder_files(entry, excluded, (*parents, folder.resolve()))
        elif entry.is_file():
            yield entry
        else:
            raise CommandError(EXIT_USAGE, f"{entry} is not a regular file or a link to one.")
