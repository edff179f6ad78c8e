"""Reading audit events from ``events.jsonl``."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import IO, Any

from audit.verify.src.entries import _TAIL, entry_of
from audit.verify.src.errors import Refused
from audit.verify.src.merkle import leaf_hash
from audit.verify.src.rows import rows_of_entry
from audit.verify.src.rules import BEGAN, REVIEWED, RULES_MET, RULES_NOT_MET

_LINE_END = re.compile(rb',"index":(0|[1-9][0-9]{0,18}),"leaf_hash":"([0-9a-f]{64})"\}')
_READ_WHOLE = frozenset(
    {
        "catalog.artifact_version_registered",
        "catalog.environment_changed",
        "catalog.environment_created",
        "deployments.errored",
        "deployments.failed",
        BEGAN,
        "deployments.succeeded",
        RULES_MET,
        "releases.approvals_voided",
        "releases.approved",
        "releases.blocked",
        "releases.awaiting_approval",
        RULES_NOT_MET,
        "releases.deployed",
        "releases.deploying",
        "releases.policy_activated",
        "releases.rejected",
        REVIEWED,
        "releases.sealed",
        "releases.submitted",
    }
)
"""Events from which the story of a change is told anew."""


@dataclass(frozen=True)
class Event:
    """What is taken from an entry. ``body`` is kept only where the story of a change needs it."""

    index: int
    leaf: bytes
    uid: str
    at: str
    stream: str
    seq: int
    type: str
    body: dict[str, Any] | None
    step: tuple[Any, Any]
    rows: tuple[tuple[str, str, str], ...] = ()
    """What it says of the rows that name it, by their list (``rows_of_entry``)."""
    flaw: str = ""
    """Why it is not the entry that was recorded. What it says counts for nothing then."""

    @classmethod
    def of_flawed(cls, line: bytes, flaw: str) -> Event:
        """Return the place of an entry that was edited, so that nothing else is blamed for it."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        tail = _TAIL.search(line, 0, at) if end else None
        if end is None or tail is None:
            raise Refused(flaw)
        uid, stream = tail[1].decode(), json.loads(b'"' + tail[2] + b'"')
        return cls(
            int(end[1]), b"", uid, "", stream, int(tail[3]), "", None, (None, None), flaw=flaw
        )

    @classmethod
    def of_line(cls, line: bytes) -> Event:
        """Read a line of an events.jsonl: ``{"entry":…,"index":…,"leaf_hash":…}``."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        if end is None or not line.startswith(b'{"entry":'):
            raise Refused(f"A line of the events is none: {line[:60]!r}…")
        raw = line[9:at]
        leaf = leaf_hash(raw)
        if leaf.hex().encode() != end[2]:
            raise Refused(f"The entry with the index {end[1].decode()} has another leaf hash.")
        return cls.of_entry(int(end[1]), leaf, entry_of(raw))

    @classmethod
    def of_entry(cls, index: int, leaf: bytes, entry: dict[str, Any]) -> Event:
        """Take from an entry what is needed."""
        body, data = entry["body"], entry["body"].get("data") or {}
        kind = body.get("type")
        return cls(
            index,
            leaf,
            entry["id"],
            entry["at"],
            entry["s"],
            entry["seq"],
            kind,
            body if kind in _READ_WHOLE else None,
            (data.get("before"), data.get("after")),
            tuple(rows_of_entry(index, leaf, entry)),
        )


def events_of_block(block: bytes) -> list[Event] | str:
    """Return the events of some lines, or what is wrong with one that has not even a place."""
    try:
        return [_event_of(line) for line in block.split(b"\n") if line]
    except Refused as error:
        return str(error)


def _event_of(line: bytes) -> Event:
    try:
        return Event.of_line(line)
    except Refused as error:
        return Event.of_flawed(line, str(error))
    except (AttributeError, TypeError, KeyError, RecursionError) as error:
        return Event.of_flawed(line, f"An entry has not the shape of an entry: {error!r:.120}.")


def blocks_of(stream: IO[bytes]) -> Iterator[bytes]:
    """Yield a file's lines, many at a time."""
    rest = b""
    while True:
        data = stream.read(1 << 20)
        if not data:
            break
        whole, gap, rest = (rest + data).rpartition(b"\n")
        if gap:
            yield whole
        elif len(rest) > 1 << 21:
            raise Refused("A line is longer than any entry.")
    if rest:
        raise Refused("The last line is cut short.")
