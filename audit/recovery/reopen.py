"""Open a new log whose first entry contains the last checkpoint of the previous log."""

import shutil
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import orjson
from django.db import transaction

from audit.audit_events import AuditEvent
from audit.completeness.alarms import raise_alarm
from audit.completeness.models import AlarmKind
from audit.publishing.places import origin_of
from audit.record import Actor, Receipt, record
from audit.recovery.errors import CannotRecover
from audit.recovery.numbers import move_numbers_past
from audit.recovery.published import Published
from audit.recovery.tables import (
    NOTHING_BEGINS,
    execute,
    hold_tree,
    settle_tree,
    streams,
    unguarded,
)
from audit.signer.state import State
from audit.tlog.tiles import Edge


@dataclass(frozen=True)
class _Incarnation:
    """The subject of a new log's first event, which starts its own stream."""

    number: int
    audit_project: str | None = None

    @property
    def audit_stream(self) -> str:
        """The stream whose first event is the log's first leaf."""
        return f"audit-log/{self.number}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "audit-log", "id": self.number, "label": f"audit log {self.number}"}


def reopen(published: Published, name: str, state_file: Path, *, by: Actor) -> str:
    """Move all events in the database into a new tree and return the new log's name.

    The old log's published files are retained, so its proofs stay valid.

    Args:
        published: The old log.
        name: The first log's name.
        state_file: The signer's state file.
        by: The actor.

    Raises:
        CannotRecover: The database contains a different log.
    """
    number = published.incarnation + 1
    origin = origin_of(name, number)
    with transaction.atomic(durable=True):
        locked_tree = hold_tree()
        if locked_tree.origin not in {published.state.origin, origin, ""}:
            raise CannotRecover(
                f"The database contains the log {locked_tree.origin}, but the signed log is "
                f"{published.state.origin}."
            )
        if locked_tree.origin != origin:  # otherwise an earlier attempt completed this step
            _reopen_tables(published, number, origin, by=by)
            lost = list(_lost_streams(published, locked_tree.size))
            move_numbers_past([*streams(), *lost], lost=len(lost))
            raise_alarm(AlarmKind.RESTORED, NOTHING_BEGINS)
    shutil.copyfile(state_file, f"{state_file}.{published.incarnation}")
    State(origin, Edge()).save(state_file)
    return origin


def _reopen_tables(published: Published, number: int, origin: str, *, by: Actor) -> None:
    note = published.note()
    checkpoint = published.state.checkpoint
    with unguarded():
        execute("UPDATE audit_tree SET origin = %s, incarnation = %s", [origin, number])
    receipt = record(
        AuditEvent.LOG_REOPENED,
        subject=_Incarnation(number),
        by=by,
        origin=origin,
        before=checkpoint.origin,
        size=checkpoint.size,
        root=checkpoint.root.hex(),
        checkpoint=bytes(note).decode() if note else checkpoint.text,
    )
    with unguarded():
        _put_first(receipt)
        settle_tree(origin, number)


def _lost_streams(published: Published, tree_size: int) -> Iterator[str]:
    """Yield the stream of each lost entry, stopping at the first unreadable file."""
    with suppress(CannotRecover):
        for _, entry in published.entries(tree_size):
            yield orjson.loads(entry)["s"]


def _put_first(receipt: Receipt) -> None:
    execute("CREATE TEMPORARY TABLE former ON COMMIT DROP AS TABLE audit_leaf")
    execute("DELETE FROM audit_leaf")
    execute(
        "INSERT INTO audit_leaf (idx, event_id, leaf_hash) VALUES (0, %s, %s)",
        [receipt.event_id, receipt.leaf_hash],
    )
    execute(
        """
        INSERT INTO audit_leaf (idx, event_id, leaf_hash)
        SELECT row_number() OVER (ORDER BY idx), event_id, leaf_hash FROM former
        """
    )
    execute("DELETE FROM audit_pending WHERE event_id = %s", [receipt.event_id])
