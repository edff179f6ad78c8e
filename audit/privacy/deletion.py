"""Permanently delete private values and list the affected commitments."""

import gzip
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

import orjson
from django.db import connection

_BATCH_SIZE: Final = 20_000
"""The number of events scanned per query."""

_DELETE_SUBJECT_SQL: Final = """
WITH held AS (
    SELECT d.event_id, owner FROM audit_disclosure d, jsonb_object_keys(d.sealed) owner
    WHERE d.event_id > %(after)s AND d.event_id <= %(to)s
        AND %(subject)s = ANY(string_to_array(owner, ' '))
), gone AS (
    DELETE FROM audit_disclosure d WHERE d.event_id IN (SELECT event_id FROM held)
    RETURNING d.event_id, d.sealed
), kept AS (
    INSERT INTO audit_disclosure (event_id, sealed)
    SELECT event_id, sealed - ARRAY(SELECT owner FROM held h WHERE h.event_id = gone.event_id)
    FROM gone RETURNING event_id
)
SELECT g.event_id, e.uid::text, field, e.facts #>> ARRAY['private', field]
FROM gone g JOIN held h USING (event_id) JOIN audit_event e ON e.id = g.event_id,
    jsonb_object_keys(g.sealed -> h.owner) field
ORDER BY 1, 3
"""

_DELETE_FIELD_SQL: Final = """
WITH wanted AS (
    SELECT e.id, e.uid, e.facts FROM audit_event e
    WHERE e.stream = %(stream)s AND e.type = %(type)s
), gone AS (
    DELETE FROM audit_disclosure d USING wanted w
    WHERE d.event_id = w.id AND EXISTS (
        SELECT FROM jsonb_each(d.sealed) owner WHERE owner.value ? %(field)s)
    RETURNING d.event_id, d.sealed
), kept AS (
    INSERT INTO audit_disclosure (event_id, sealed)
    SELECT event_id, (SELECT jsonb_object_agg(key, value - %(field)s) FROM jsonb_each(sealed))
    FROM gone RETURNING event_id
)
SELECT w.id, w.uid::text, %(field)s, w.facts #>> ARRAY['private', %(field)s]
FROM gone JOIN wanted w ON w.id = gone.event_id ORDER BY 1
"""


class ErasedCommitment(NamedTuple):
    """A commitment whose value was deleted."""

    event_id: int
    event: str
    field: str
    commitment: str


def delete_subject_values(subject: str) -> list[ErasedCommitment]:
    """Delete every value about a subject, including shared ones, and return the commitments."""
    return [
        erased
        for id_range in _iter_id_ranges()
        for erased in _run_deletion(_DELETE_SUBJECT_SQL, subject=subject, **id_range)
    ]


def delete_field_values(stream: str, event_type: str, field: str) -> list[ErasedCommitment]:
    """Delete one field from a stream's events of one type, regardless of its subject."""
    return list(_run_deletion(_DELETE_FIELD_SQL, stream=stream, type=event_type, field=field))


def destroy_key(subject: str) -> None:
    """Destroy the subject's key and prevent a new one from being created."""
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO audit_subjectkey (subject, wrapped, destroyed_at) VALUES (%s, NULL, now()) "
            "ON CONFLICT (subject) DO UPDATE SET wrapped = NULL, destroyed_at = now() "
            "WHERE audit_subjectkey.destroyed_at IS NULL",
            [subject],
        )


def build_erasure_listing(taken: Iterable[ErasedCommitment]) -> bytes:
    """Return the commitments as JSON Lines for a receipt, in log order."""
    lines = [
        orjson.dumps(
            {"event": erased.event, "field": erased.field, "commitment": erased.commitment}
        )
        for erased in sorted(set(taken))
    ]
    return b"".join(line + b"\n" for line in lines)


def compress_listing(listing: bytes) -> bytes:
    return gzip.compress(listing, mtime=0)


def decompress_listing(compressed: bytes) -> bytes:
    return gzip.decompress(compressed) if compressed else b""


def _iter_id_ranges() -> Iterator[dict[str, int]]:
    with connection.cursor() as cursor:
        cursor.execute("SELECT coalesce(max(event_id), 0) FROM audit_disclosure")
        last = cursor.fetchone()[0]
    for after in range(0, last, _BATCH_SIZE):
        yield {"after": after, "to": after + _BATCH_SIZE}


def _run_deletion(query: str, **parameters: str | int) -> Iterator[ErasedCommitment]:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        yield from map(ErasedCommitment._make, cursor.fetchall())
