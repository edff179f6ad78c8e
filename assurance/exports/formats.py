"""CSV and JSON Lines formatting for filtered exports."""

from codecs import BOM_UTF8
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

import orjson

from assurance import csv_text
from assurance.log.search import EventMatches
from audit.entries.timestamps import format_utc
from audit.models import Event
from audit.parts import get_facts_section
from audit.reading.descriptions import attach_descriptions
from audit.reading.pagination import get_next_events
from audit.status.event_status import attach_sealing

BATCH_SIZE: Final = 500
"""The number of events in memory at a time."""

EXPORT_COLUMNS: Final = (
    "index", "id", "uid", "recorded_at", "type", "outcome", "actor", "actor_name", "project", "stream",
    "stream_seq", "object", "sentence", "seal", "leaf_hash",
)  # fmt: skip


@dataclass(frozen=True)
class ExportFormat:
    """An export file format.

    Attributes:
        name: The format's name, also used as the file extension.
        head: The header bytes.
        line: Formats one event.
    """

    name: str
    content_type: str
    head: bytes
    line: Callable[[Any], bytes]


def iter_export_chunks(
    matches: EventMatches, file_format: ExportFormat, newest: int
) -> Iterator[tuple[int, bytes]]:
    """Yield the header, then (event count, lines) for each batch, oldest first.

    Args:
        newest: The ID of the last event to include. Later events are left out.
    """
    parts = [part.defer(None).defer("body").filter(pk__lte=newest) for part in matches.parts]
    start: int | None = None
    yield 0, file_format.head
    while batch := get_next_events(parts, start, ascending=True, limit=BATCH_SIZE):
        start = batch[-1].pk
        events = attach_descriptions(batch)
        attach_sealing(events)
        yield len(events), b"".join(map(file_format.line, events))


def get_event_cells(event: Any) -> list[Any]:
    """Return the CSV cells of an event annotated with its description and seal status."""
    facts = event.facts
    return [
        event.sealing.index, event.pk, event.uid, event.recorded_at, event.type,
        facts.get("outcome", ""), event.actor, event.actor_name, event.project, event.stream,
        event.stream_seq, get_facts_section(facts, "object").get("label", ""), event.sentence,
        str(event.sealing.seal), bytes(event.leaf_hash).hex(),
    ]  # fmt: skip


def _format_csv_line(event: Event) -> bytes:
    return csv_text.format_csv_row(get_event_cells(event)).encode()


def _format_json_line(event: Any) -> bytes:
    """Return the exact entry bytes together with metadata that is not part of the entry."""
    metadata = {
        "index": event.sealing.index,
        "leaf_hash": bytes(event.leaf_hash).hex(),
        "seal": str(event.sealing.seal),
        "recorded_at": format_utc(event.recorded_at),
        "actor_name": event.actor_name,
        "sentence": event.sentence,
    }
    return b'{"entry":' + bytes(event.entry) + b"," + orjson.dumps(metadata)[1:] + b"\n"


def _index_by_name(formats: Iterable[ExportFormat]) -> dict[str, ExportFormat]:
    return {file_format.name: file_format for file_format in formats}


EXPORT_FORMATS: Final = _index_by_name(
    [
        ExportFormat(
            "csv",
            "text/csv; charset=utf-8",
            # Excel needs the mark. It is added here so that the recorded hash covers it.
            BOM_UTF8 + csv_text.format_csv_row(EXPORT_COLUMNS).encode(),
            _format_csv_line,
        ),
        ExportFormat("jsonl", "application/jsonl", b"", _format_json_line),
    ]
)
