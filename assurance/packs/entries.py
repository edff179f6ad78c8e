"""Select and read the log entries that belong in a pack."""

import hashlib
from array import array
from collections.abc import Iterator, Sequence
from typing import Final

import orjson

from assurance.packs.errors import PackBuildError
from assurance.packs.lists.log import IN_PERIOD_SQL
from assurance.packs.lists.model_record import MODEL_STREAMS_SQL
from assurance.packs.lists.release_contents import CONTENT_STREAMS_SQL
from assurance.packs.population import PopulationSource
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot
from audit.entries.sealed_entry import SealedEntry
from audit.recording.log_subject import AuditLogSubject

_BATCH_SIZE: Final = 2000

# All projects share the log's own stream, and verifiers reject a stream with gaps.
_IN_PROJECT_SQL: Final = (
    f"e.project = %(project)s AND e.stream <> '{AuditLogSubject().audit_stream}'"
)

_BY_INDEX: Final = """
SELECT l.idx, e.id, e.uid, e.entry, l.leaf_hash FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id
WHERE l.idx = ANY(%(indexes)s) ORDER BY l.idx
"""


def find_indexes_in_scope(
    snapshot: DatabaseSnapshot, scope: PackScope, sources: Sequence[PopulationSource], size: int
) -> array[int]:
    """Return the ascending leaf indexes of the entries in scope, using eight bytes each.

    This covers every stream of the changes in scope. If the scope is a whole project or all
    projects, it also covers their other events in the period.
    """
    streams = " UNION ALL ".join(
        f"SELECT stream FROM ({source.streams}) AS s (number, stream, in_sample)"  # noqa: S608 -- constants
        for source in sources
        if source.streams
    )
    streams += f" UNION ALL {CONTENT_STREAMS_SQL}"
    if scope.model:
        streams += f" UNION ALL {MODEL_STREAMS_SQL}"
    other_events = (
        f"(%(project)s::text IS NULL OR {_IN_PROJECT_SQL}) AND {IN_PERIOD_SQL}"
        if scope.is_everything
        else "false"
    )
    sql = f"""
        WITH streams AS MATERIALIZED (SELECT DISTINCT stream FROM ({streams}) s (stream))
        SELECT l.idx FROM audit_event e JOIN audit_leaf l ON l.event_id = e.id
        WHERE l.idx < %(size)s AND (e.stream IN (SELECT stream FROM streams) OR {other_events})
        ORDER BY l.idx
    """  # noqa: S608 -- constants
    parameters = {**scope.parameters, "size": size}
    return array("q", (row[0] for row in snapshot.rows(sql, parameters)))


def iter_sealed_entries(
    snapshot: DatabaseSnapshot, indexes: Sequence[int]
) -> Iterator[SealedEntry]:
    """Yield the entries with these indexes.

    Raises:
        PackBuildError: An entry does not match its leaf hash.
    """
    for start in range(0, len(indexes), _BATCH_SIZE):
        batch = list(indexes[start : start + _BATCH_SIZE])
        for index, event_id, uid, raw, leaf in snapshot.all(
            _BY_INDEX, {"indexes": batch}, binary=True
        ):
            if hashlib.sha256(b"\x00" + raw).digest() != leaf:
                raise PackBuildError(
                    f"Cannot build the pack: entry {index} ({uid}) was modified and no longer "
                    "matches its leaf hash."
                )
            yield SealedEntry(index, event_id, str(uid), raw, leaf.hex(), orjson.loads(raw))
