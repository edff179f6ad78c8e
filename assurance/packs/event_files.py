"""Write all entries in scope in four formats, in a single pass."""

from array import array
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from assurance.csv_text import format_csv_row
from assurance.packs.completeness import CompletenessStatement, PackFile
from assurance.packs.entries import iter_sealed_entries
from assurance.packs.formats.in_toto import (
    build_approval_attestation,
    build_dsse_envelope,
    is_approval_entry,
)
from assurance.packs.signing_key import PackSigningKey
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive, ZipMemberWriter
from audit.entries.sealed_entry import SealedEntry
from audit.parts import get_facts_section
from audit.streaming.ocsf import build_ocsf_event

_CHUNK: Final = 512
"""Lines per write."""

_COLUMNS: Final = (
    "leaf_index", "event", "at", "stream", "number", "type", "outcome", "actor", "actor_kind", "project",
    "object_type", "object_id", "object", "channel", "db_user", "leaf_hash",
)  # fmt: skip

_SOURCE: Final = ("audit_event", "audit_leaf")


@dataclass
class _LineBuffer:
    """A buffered, line-counting writer for one file."""

    out: ZipMemberWriter
    waiting: list[bytes] = field(default_factory=list)
    rows: int = 0

    def add(self, data: bytes) -> None:
        self.waiting.append(data)
        self.rows += 1
        if len(self.waiting) >= _CHUNK:
            self.flush()

    def flush(self) -> None:
        self.out.write(b"".join(self.waiting))
        self.waiting.clear()


_TABLE: Final = "formats/events.csv"
_FILES: Final = {
    "formats/events.jsonl": "The exact bytes of every entry, with its log index",
    _TABLE: "Events as CSV",
    "formats/ocsf.jsonl": "Events in OCSF format",
    "formats/approvals.intoto.jsonl": "Approvals as in-toto statements",
}


@dataclass
class EventFileWriter:
    """Writes the entries in all formats. ``origin`` is the log's name."""

    key: PackSigningKey
    origin: str
    _releases: dict[str, tuple[str, str]] = field(default_factory=dict)

    def add_to(
        self,
        archive: PackZipArchive,
        snapshot: DatabaseSnapshot,
        indexes: array[int],
        statement: CompletenessStatement,
        on_progress: Callable[[int], None],
    ) -> None:
        """Add the files to the archive and list them in the statement."""
        with ExitStack() as stack:
            files = [_LineBuffer(stack.enter_context(archive.open_member(name))) for name in _FILES]
            files[1].out.write(format_csv_row(_COLUMNS).encode())
            for number, sealed in enumerate(iter_sealed_entries(snapshot, indexes), 1):
                self._write(sealed, files)
                if not number % _CHUNK:
                    on_progress(number)
            for file in files:
                file.flush()
        columns = statement.describe_columns(_COLUMNS)
        statement.files += [
            PackFile(name, title, buffer.rows, _SOURCE, columns=columns if name == _TABLE else {})
            for (name, title), buffer in zip(_FILES.items(), files, strict=True)
        ]

    def _write(self, sealed: SealedEntry, files: Sequence[_LineBuffer]) -> None:
        jsonl, table, ocsf_lines, statements = files
        jsonl.add(sealed.line)
        table.add(format_csv_row(_build_row(sealed)).encode())
        ocsf_lines.add(orjson.dumps(build_ocsf_event(sealed)) + b"\n")
        stream = sealed.entry["s"]
        if sealed.body["type"] == "releases.submitted":
            data = get_facts_section(sealed.body, "data")
            name = f"{sealed.body.get('project')} {data.get('release')}"
            # Keep the first submission. A duplicate can only have been written outside Gatehouse.
            self._releases.setdefault(stream, (name, str(data.get("content_digest"))))
        elif is_approval_entry(sealed) and stream in self._releases:
            document = build_approval_attestation(sealed, self._releases[stream], self.origin)
            statements.add(build_dsse_envelope(document, self.key))


def _build_row(sealed: SealedEntry) -> Sequence[Any]:
    entry, body = sealed.entry, sealed.body
    subject = body.get("object") or {}
    return (
        sealed.index,
        sealed.uid,
        entry["at"],
        entry["s"],
        entry["seq"],
        body["type"],
        body.get("outcome"),
        body["actor"]["id"],
        body["actor"].get("kind"),
        body.get("project"),
        subject.get("type"),
        subject.get("id"),
        subject.get("label"),
        (body.get("source") or {}).get("channel"),
        entry["db"],
        sealed.leaf_hash,
    )
