"""A log entry as it is exported or streamed."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class SealedEntry:
    """An entry in the tree.

    Attributes:
        index: The leaf index.
        event_id: The event's primary key, which also identifies its disclosure.
        uid: The event's UUID.
        raw: The hashed bytes.
        leaf_hash: ``SHA-256(0x00 || raw)`` in hexadecimal.
        entry: The parsed entry.
    """

    index: int
    event_id: int
    uid: str
    raw: bytes
    leaf_hash: str
    entry: Mapping[str, Any]

    @property
    def body(self) -> Mapping[str, Any]:
        """The part written by the application. The database adds the envelope."""
        body: Mapping[str, Any] = self.entry["body"]
        return body

    @property
    def line(self) -> bytes:
        """The line for ``events.jsonl``: the exact entry bytes, followed by the index and hash."""
        tail = f',"index":{self.index},"leaf_hash":"{self.leaf_hash}"}}\n'
        return b'{"entry":' + self.raw + tail.encode()
