"""Several files that are one report: read one by one, kept together as one ZIP."""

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
    """A file as it came; `stream` is seekable."""

    stream: BinaryIO
    name: str = ""


def read_together(
    files: Sequence[SentFile],
    kind: Kind,
    *,
    limit: int,
    check: Callable[[Sequence[str]], None] = lambda _about: None,
) -> Parsed:
    """Return what the files say as one report.

    Args:
        check: refuses what is about other images than it should, by their digests.

    Raises:
        EvidenceRejected: one of them is no report of this kind, or they contradict each other.
    """
    if len(files) == 1:
        files[0].stream.seek(0)
        parsed = [kind.parse(files[0].stream, limit=limit)]
    else:
        parsed = [_read(file, kind, limit=limit) for file in files]
    for each in parsed:
        check(each.about)
    if len(parsed) == 1:
        return parsed[0]
    said, *others = kind.together(parsed)
    said = replace(
        said,
        holds_secrets=any(each.holds_secrets for each in parsed),
        tools={tool for report in parsed for tool in report.tools},
        subjects={subject for report in parsed for subject in report.subjects},
    )
    if others:
        raise EvidenceRejected(
            "The files say different things of the same. Send them one by one, each with a name of its own."
        )
    return said


def _read(file: SentFile, kind: Kind, *, limit: int) -> Parsed:
    file.stream.seek(0)
    try:
        return kind.parse(file.stream, limit=limit)
    except EvidenceRejected as refusal:
        raise EvidenceRejected(f"{file.name or 'One of the files'}: {refusal.sentence}") from None


@contextmanager
def kept_as_one(files: Sequence[SentFile]) -> Iterator[tuple[BinaryIO, Listed]]:
    """Give the bytes that are kept of a report: those of its file, or of several a ZIP, and what is in it.

    The same files in the same order are the same bytes, so that whoever has them can show that they are
    the ones: nothing is compressed, and nothing says when or where it was made.
    """
    if len(files) == 1:
        yield files[0].stream, []
        return
    with tempfile.SpooledTemporaryFile(max_size=_IN_MEMORY) as packed:
        listed = _pack(files, cast("BinaryIO", packed))
        yield cast("BinaryIO", packed), listed


def _pack(files: Sequence[SentFile], packed: BinaryIO) -> Listed:
    listed: Listed = []
    taken: set[str] = set()
    with zipfile.ZipFile(packed, "w") as archive:
        for file in files:
            name = _free_name(file.name, taken)
            sha256, size = hash_of(file.stream)
            if not size:
                raise EvidenceRefused.of(
                    "file", f"{name} is empty. An empty report is no evidence."
                )
            listed.append({"name": name, "sha256": sha256, "size": size})
            entry = zipfile.ZipInfo(name, _FIRST_DAY)
            entry.create_system = 3
            with archive.open(entry, "w") as inside:
                shutil.copyfileobj(file.stream, inside)
    return listed


def _free_name(wanted: str, taken: set[str]) -> str:
    """Return the name, or one like it: every module of a build may have a TEST-Smoke.xml."""
    path = PurePosixPath(wanted.replace("\\", "/").replace("\0", "")).name or "report"
    stem, suffix = PurePosixPath(path).stem, PurePosixPath(path).suffix
    name, number = path, 1
    while name in taken:
        number += 1
        name = f"{stem}-{number}{suffix}"
    taken.add(name)
    return name
