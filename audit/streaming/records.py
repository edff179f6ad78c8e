"""Streamed records: one JSON object per entry, with its position in the log.

A record depends only on the log, so a resent record has the same bytes and ID.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from audit.entries.sealed_entry import SealedEntry
from audit.streaming.models import RecordFormat
from audit.streaming.ocsf import VERSION as OCSF_VERSION
from audit.streaming.ocsf import build_ocsf_event

_MISSING: Final = "audit.missing_entry"
_CHECKPOINT: Final = "audit.checkpoint"
_TEST: Final = "audit.test_record"


@dataclass(frozen=True, slots=True)
class StreamingRecord:
    """A serialized record.

    Attributes:
        id: A stable ID that receivers can use to deduplicate.
        index: The leaf index, or None if the record is not a log entry.
        kind: The event type.
        at: The event time in RFC 3339 format, in UTC with microseconds.
        outcome: ``success``, ``failure``, ``denied`` or ``error``.
        line: The JSON object, without a trailing newline.
    """

    id: str
    index: int | None
    kind: str
    at: str
    outcome: str
    line: bytes


@dataclass(frozen=True)
class StreamingBatch:
    """Records that are sent together.

    Attributes:
        id: A stable ID for this range of entries.
        origin: The log's name.
        records: The records, in log order.
        checkpoint: The latest signed checkpoint with its cosignatures.
    """

    id: str
    origin: str
    records: Sequence[StreamingRecord]
    checkpoint: str | None = None


def get_log_id(origin: str) -> str:
    """Return the log's ID prefix: the first 16 hexadecimal digits of its name's SHA-256 hash."""
    return hashlib.sha256(origin.encode()).hexdigest()[:16]


def build_entry_record(
    sealed: SealedEntry, origin: str, checkpoint_size: int, record_format: str
) -> StreamingRecord:
    """Build the record for an entry.

    Args:
        sealed: The entry.
        origin: The log's name.
        checkpoint_size: The size of the first signed checkpoint that covers the entry.
        record_format: A ``RecordFormat`` value.
    """
    record_id = f"{get_log_id(origin)}-{sealed.index}"
    position = {
        "id": record_id,
        "origin": origin,
        "leaf_index": sealed.index,
        "leaf_hash": sealed.leaf_hash,
        "checkpoint_size": checkpoint_size,
    }
    if record_format == RecordFormat.OCSF:
        event = build_ocsf_event(sealed)
        event["unmapped"] |= position
        line = orjson.dumps(event)
    else:
        # Embed the exact entry bytes, so that receivers can recompute the hash.
        line = orjson.dumps(position)[:-1] + b',"entry":' + sealed.raw + b"}"
    body = sealed.body
    outcome = str(body.get("outcome", "success"))
    return StreamingRecord(
        record_id, sealed.index, str(body["type"]), str(sealed.entry["at"]), outcome, line
    )


def build_missing_record(
    index: int, leaf_hash: str, origin: str, checkpoint_size: int, record_format: str
) -> StreamingRecord:
    """Build a placeholder record for a missing entry, so that the indexes have no gaps."""
    facts = {
        "origin": origin,
        "leaf_index": index,
        "leaf_hash": leaf_hash,
        "checkpoint_size": checkpoint_size,
        "entry": None,
    }
    return _build_special_record(
        f"{get_log_id(origin)}-{index}", _MISSING, facts, record_format, index=index
    )


def build_checkpoint_record(
    origin: str, size: int, note: str, record_format: str
) -> StreamingRecord:
    """Build a record for a signed checkpoint. Its ID changes when cosignatures are added."""
    facts = {"origin": origin, "checkpoint_size": size, "checkpoint": note}
    fingerprint = hashlib.sha256(note.encode()).hexdigest()[:16]
    return _build_special_record(
        f"{get_log_id(origin)}-checkpoint-{size}-{fingerprint}", _CHECKPOINT, facts, record_format
    )


def build_test_record(record_id: str, origin: str, record_format: str) -> StreamingRecord:
    facts = {
        "test": True,
        "origin": origin,
        "leaf_index": None,
        "leaf_hash": None,
        "checkpoint_size": None,
        "message": "This is a test record from Gatehouse. It is not part of the audit log.",
    }
    return _build_special_record(record_id, _TEST, facts, record_format)


def _build_special_record(
    record_id: str,
    kind: str,
    facts: dict[str, Any],
    record_format: str,
    *,
    index: int | None = None,
) -> StreamingRecord:
    now = datetime.now(UTC)
    at = now.strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    document: dict[str, Any] = {"id": record_id, "type": kind, **facts}
    if record_format == RecordFormat.OCSF:
        document = _base_event(document, round(now.timestamp() * 1000))
    return StreamingRecord(record_id, index, kind, at, "success", orjson.dumps(document))


def _base_event(document: dict[str, Any], milliseconds: int) -> dict[str, Any]:
    """Return an OCSF Base Event (class 0, activity Other) for a record without a class."""
    return {
        "activity_id": 99,
        "activity_name": "Other",
        "category_name": "Uncategorized",
        "category_uid": 0,
        "class_name": "Base Event",
        "class_uid": 0,
        "message": document["type"],
        "metadata": {
            "event_code": document["type"],
            "log_name": "audit",
            "product": {"name": "Gatehouse", "vendor_name": "Gatehouse"},
            "uid": document["id"],
            "version": OCSF_VERSION,
        },
        "severity": "Informational",
        "severity_id": 1,
        "time": milliseconds,
        "type_name": "Base Event: Other",
        "type_uid": 99,
        "unmapped": document,
    }
