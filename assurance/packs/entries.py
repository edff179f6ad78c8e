"""Select and read the log entries that belong in a pack."""

import hashlib
from array import array
from collections.abc import Iterator, Sequence
from typing import Final

import orjson

from assurance.packs.errors import CannotBuild
from assurance.packs.lists.log import PERIOD
from assurance.packs.population import PopulationSource
from assurance.packs.scope import Scope
from assurance.packs.snapshot import Snapshot
from audit.sealed_entry import Sealed

_BATCH: Final = 2000

_BY_INDEX: Final = """
SELECT l.idx, e.id, e.uid, e.entry, l.leaf_hash FROM audit_leaf l JOIN audit_event e ON e.id = l.event_id
WHERE l.idx = ANY(%(indexes)s) ORDER BY l.idx
"""


def indexes_in_scope(
    snapshot: Snapshot, scope: Scope, sources: Sequence[PopulationSource], size: int
) -> "array[int]":
    """Return the ascending leaf indexes of the entries in scope, using eight bytes each.

    This covers every stream of the changes in scope. If the scope is a whole project or all
    projects, it also covers their other events in the period.
    """
    streams = " UNION ALL ".join(
        f"SELECT stream FROM ({source.streams}) AS s (number, stream, in_sample)"  # noqa: S608 -- constants
        for source in sources
        if source.streams
    )
    other_events = (
        f"(%(project)s::text IS NULL OR e.project = %(project)s) AND {PERIOD}"
        if scope.is_everything
        else "false"
    )
    sql = f"""
        WITH streams AS MATERIALIZED (SELECT DISTINCT stream FROM ({streams or "SELECT ''"}) s (stream))
        SELECT l.idx FROM audit_event e JOIN audit_leaf l ON l.event_id = e.id
        WHERE l.idx < %(size)s AND (e.stream IN (SELECT stream FROM streams) OR {other_events})
        ORDER BY l.idx
    """  # noqa: S608 -- constants
    parameters = {**scope.parameters, "size": size}
    return array("q", (row[0] for row in snapshot.rows(sql, parameters)))


def sealed_entries(snapshot: Snapshot, indexes: Sequence[int]) -> Iterator[Sealed]:
    """Yield the entries with these indexes.

    Raises:
        CannotBuild: An entry does not match its leaf hash.
    """
    for start in range(0, len(indexes), _BATCH):
        batch = list(indexes[start : start + _BATCH])
        for index, event_id, uid, raw, leaf in snapshot.all(
            _BY_INDEX, {"indexes": batch}, binary=True
        ):
            if hashlib.sha256(b"\x00" + raw).digest() != leaf:
                raise CannotBuild(
                    f"Cannot build the pack: entry {index} ({uid}) was modified and no longer "
                    "matches its leaf hash."
                )
            yield Sealed(index, event_id, str(uid), raw, leaf.hex(), orjson.loads(raw))
