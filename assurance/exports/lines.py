"""CSV and JSON Lines formatting for filtered exports."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

import orjson

from assurance.log.found import Found
from assurance.packs import csv_text
from audit.models import Event
from audit.paging import next_of
from audit.parts import part_of
from audit.sealing import with_sealing
from audit.sentences import with_sentences
from audit.times import in_utc

BATCH: Final = 500
"""The number of events in memory at a time."""

COLUMNS: Final = (
    "index", "id", "uid", "recorded_at", "type", "outcome", "actor", "actor_name", "project", "stream",
    "stream_seq", "object", "sentence", "seal", "leaf_hash",
)  # fmt: skip


@dataclass(frozen=True)
class Format:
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


def lines_of(matches: Found, file_format: Format, newest: int) -> Iterator[tuple[int, bytes]]:
    """Yield the header, then (event count, lines) for each batch, oldest first.

    Args:
        newest: The ID of the last event to include. Later events are left out.
    """
    parts = [part.defer(None).defer("body").filter(pk__lte=newest) for part in matches.parts]
    start: int | None = None
    yield 0, file_format.head
    while batch := next_of(parts, start, rising=True, most=BATCH):
        start = batch[-1].pk
        events = with_sentences(batch)
        with_sealing(events)
        yield len(events), b"".join(map(file_format.line, events))


def values_of(event: Any) -> list[Any]:
    """Return the CSV cells of an event annotated with its description and seal status."""
    facts = event.facts
    return [
        event.sealing.index, event.pk, event.uid, event.recorded_at, event.type,
        facts.get("outcome", ""), event.actor, event.actor_name, event.project, event.stream,
        event.stream_seq, part_of(facts, "object").get("label", ""), event.sentence,
        str(event.sealing.seal), bytes(event.leaf_hash).hex(),
    ]  # fmt: skip


def _csv_line(event: Event) -> bytes:
    return csv_text.line(values_of(event)).encode()


def _json_line(event: Any) -> bytes:
    """Return the exact entry bytes together with metadata that is not part of the entry."""
    metadata = {
        "index": event.sealing.index,
        "leaf_hash": bytes(event.leaf_hash).hex(),
        "seal": str(event.sealing.seal),
        "recorded_at": in_utc(event.recorded_at),
        "actor_name": event.actor_name,
        "sentence": event.sentence,
    }
    return b'{"entry":' + bytes(event.entry) + b"," + orjson.dumps(metadata)[1:] + b"\n"


def _formats(formats: Iterable[Format]) -> dict[str, Format]:
    return {file_format.name: file_format for file_format in formats}


FORMATS: Final = _formats(
    [
        Format("csv", "text/csv; charset=utf-8", csv_text.line(COLUMNS).encode(), _csv_line),
        Format("jsonl", "application/jsonl", b"", _json_line),
    ]
)
