"""Reports that consist of several files: parsed one by one, stored as one ZIP."""

import shutil
import tempfile
import zipfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import PurePosixPath
from typing import BinaryIO, Final, cast

from releases.evidence.storage import hash_stream
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.inventory import Inventory
from report_formats.kind import Kind
from report_formats.port import Parsed

type FileManifest = list[dict[str, str | int]]
"""`name`, `sha256` and `size` of each file."""
_ZIP_EPOCH: Final = (1980, 1, 1, 0, 0, 0)
_MAX_IN_MEMORY_BYTES: Final = 1024 * 1024


@dataclass(frozen=True, slots=True)
class ReportFile:
    """An uploaded file; `stream` is seekable."""

    stream: BinaryIO
    name: str = ""


def parse_report_files(
    files: Sequence[ReportFile],
    kind: Kind,
    *,
    limit: int,
    check: Callable[[Sequence[str]], None] = lambda _about: None,
    model_files: Mapping[str, str] | None = None,
) -> Parsed:
    """Parse the files and merge them into one report.

    Args:
        check: called with the subject digests of each file; raises if they do not match.
        model_files: the files of the model version to compare each report with.

    Raises:
        EvidenceRejected: a file is not a report of this kind, or the files contradict each other.
    """
    if len(files) == 1:
        files[0].stream.seek(0)
        parsed = [kind.parse(files[0].stream, limit=limit)]
    else:
        parsed = [parse_named_file(file, kind, limit=limit) for file in files]
    for part in parsed:
        check(part.about)
    if model_files is not None:
        parsed = [kind.compare_files(part, model_files) for part in parsed]
    if len(parsed) == 1:
        return parsed[0]
    merged, *others = kind.together(parsed)
    merged = replace(
        merged,
        holds_secrets=any(part.holds_secrets for part in parsed),
        also=tuple(dict.fromkeys(kind for report in parsed for kind in report.also)),
        tools={tool for report in parsed for tool in report.tools},
        subjects={subject for report in parsed for subject in report.subjects},
        about=tuple(digest for report in parsed for digest in report.about),
        platform=frozenset(marker for report in parsed for marker in report.platform),
        inventory=Inventory(
            [package for report in parsed for package in report.inventory.packages],
            [finding for report in parsed for finding in report.inventory.findings],
        ),
    )
    if others:
        raise EvidenceRejected(
            "The files contain conflicting results. Upload them separately, each with its own name."
        )
    return merged


def parse_named_file(file: ReportFile, kind: Kind, *, limit: int) -> Parsed:
    """Parse one of several files, and name it in any error."""
    file.stream.seek(0)
    try:
        return kind.parse(file.stream, limit=limit)
    except EvidenceRejected as error:
        raise EvidenceRejected(f"{file.name or 'One of the files'}: {error.message}") from None


@contextmanager
def bundle_report_files(files: Sequence[ReportFile]) -> Iterator[tuple[BinaryIO, FileManifest]]:
    """Yield the stream to store (the single file, or a ZIP of several) and the list of files in it.

    The ZIP is reproducible: it has no compression, timestamps or host details, so anyone with the
    files can verify its hash.
    """
    if len(files) == 1:
        yield files[0].stream, []
        return
    with tempfile.SpooledTemporaryFile(max_size=_MAX_IN_MEMORY_BYTES) as packed:
        manifest = _write_zip(files, cast("BinaryIO", packed))
        yield cast("BinaryIO", packed), manifest


def _write_zip(files: Sequence[ReportFile], packed: BinaryIO) -> FileManifest:
    manifest: FileManifest = []
    used_names: set[str] = set()
    with zipfile.ZipFile(packed, "w") as archive:
        for file in files:
            name = _make_unique_name(file.name, used_names)
            sha256, size = hash_stream(file.stream)
            if not size:
                raise EvidenceRefused.for_field(
                    "file", f"{name} is empty. Check that the job wrote its report."
                )
            manifest.append({"name": name, "sha256": sha256, "size": size})
            entry = zipfile.ZipInfo(name, _ZIP_EPOCH)
            entry.create_system = 3
            with archive.open(entry, "w") as member:
                shutil.copyfileobj(file.stream, member)
    return manifest


def _make_unique_name(file_name: str, used_names: set[str]) -> str:
    """Return a unique file name. Every module of a build may have its own TEST-Smoke.xml."""
    path = PurePosixPath(file_name.replace("\\", "/").replace("\0", "")).name or "report"
    stem, suffix = PurePosixPath(path).stem, PurePosixPath(path).suffix
    name, number = path, 1
    while name in used_names:
        number += 1
        name = f"{stem}-{number}{suffix}"
    used_names.add(name)
    return name
