"""Reports that consist of several files: parsed one by one, stored as one ZIP."""

import shutil
import tempfile
import zipfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import PurePosixPath
from typing import BinaryIO, Final, TypeAlias, cast

from releases.errors import EvidenceRefused
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.port import Parsed
from releases.storage import hash_of

Listed: TypeAlias = list[dict[str, str | int]]
"""`name`, `sha256` and `size` of each file."""
_FIRST_DAY: Final = (1980, 1, 1, 0, 0, 0)
_IN_MEMORY: Final = 1024 * 1024


@dataclass(frozen=True, slots=True)
class SentFile:
    """An uploaded file; `stream` is seekable."""

    stream: BinaryIO
    name: str = ""


def read_together(
    files: Sequence[SentFile],
    kind: Kind,
    *,
    limit: int,
    check: Callable[[Sequence[str]], None] = lambda _about: None,
) -> Parsed:
    """Parse the files and merge them into one report.

    Args:
        check: called with the subject digests of each file; raises if they do not match.

    Raises:
        EvidenceRejected: a file is not a report of this kind, or the files contradict each other.
    """
    if len(files) == 1:
        files[0].stream.seek(0)
        parsed = [kind.parse(files[0].stream, limit=limit)]
    else:
        parsed = [_read(file, kind, limit=limit) for file in files]
    for part in parsed:
        check(part.about)
    if len(parsed) == 1:
        return parsed[0]
    merged, *others = kind.together(parsed)
    merged = replace(
        merged,
        holds_secrets=any(part.holds_secrets for part in parsed),
        tools={tool for report in parsed for tool in report.tools},
        subjects={subject for report in parsed for subject in report.subjects},
    )
    if others:
        raise EvidenceRejected(
            "The files contain conflicting results. Upload them separately, each with its own name."
        )
    return merged


def _read(file: SentFile, kind: Kind, *, limit: int) -> Parsed:
    file.stream.seek(0)
    try:
        return kind.parse(file.stream, limit=limit)
    except EvidenceRejected as error:
        raise EvidenceRejected(f"{file.name or 'One of the files'}: {error.sentence}") from None


@contextmanager
def kept_as_one(files: Sequence[SentFile]) -> Iterator[tuple[BinaryIO, Listed]]:
    """Yield the stream to store (the single file, or a ZIP of several) and the list of files in it.

    The ZIP is reproducible: it has no compression, timestamps or host details, so anyone with the
    files can verify its hash.
    """
    if len(files) == 1:
        yield files[0].stream, []
        return
    with tempfile.SpooledTemporaryFile(max_size=_IN_MEMORY) as packed:
        manifest = _pack(files, cast("BinaryIO", packed))
        yield cast("BinaryIO", packed), manifest


def _pack(files: Sequence[SentFile], packed: BinaryIO) -> Listed:
    manifest: Listed = []
    used_names: set[str] = set()
    with zipfile.ZipFile(packed, "w") as archive:
        for file in files:
            name = _free_name(file.name, used_names)
            sha256, size = hash_of(file.stream)
            if not size:
                raise EvidenceRefused.of(
                    "file", f"{name} is empty. Check that the job wrote its report."
                )
            manifest.append({"name": name, "sha256": sha256, "size": size})
            entry = zipfile.ZipInfo(name, _FIRST_DAY)
            entry.create_system = 3
            with archive.open(entry, "w") as member:
                shutil.copyfileobj(file.stream, member)
    return manifest


def _free_name(file_name: str, used_names: set[str]) -> str:
    """Return a unique file name. Every module of a build may have its own TEST-Smoke.xml."""
    path = PurePosixPath(file_name.replace("\\", "/").replace("\0", "")).name or "report"
    stem, suffix = PurePosixPath(path).stem, PurePosixPath(path).suffix
    name, number = path, 1
    while name in used_names:
        number += 1
        name = f"{stem}-{number}{suffix}"
    used_names.add(name)
    return name
