"""A log that tests seal, sign and publish on demand with their own key."""

from pathlib import Path

import psycopg

from audit.publishing.paths import CHECKPOINT_FILE, VERIFIER_KEYS_FILE
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.keys import SigningKey
from audit.tlog.merkle import compute_root, consistency_path
from audit.tlog.notes import Note, sign_checkpoint
from audit.tlog.tiles import TILE_WIDTH, Tile, TreeEdge, encode_bundle
from tests.support.audit_log import ORIGIN, connected, rows, sequence, url, write
from tests.support.trigger_bypass import disable_triggers


class SealedLog:
    """Performs the signer's steps one at a time."""

    def __init__(self, root: Path, settings) -> None:
        self.root = root
        self.key = SigningKey.generate(ORIGIN)
        settings.LOG_ROOT = root
        settings.DATABASE_SIGNER_URL = url("signer")
        root.mkdir(parents=True, exist_ok=True)
        (root / VERIFIER_KEYS_FILE).write_text(f"{self.key.verifier}\n")

    def grow(self, events: int, stream: str = "thing/1") -> Note:
        """Record the given number of events, then seal and publish them."""
        write(stream, events)
        return self.seal()

    def seal(self) -> Note:
        sequence()
        leaves = [bytes(leaf) for (leaf,) in rows("SELECT leaf_hash FROM audit_leaf ORDER BY idx")]
        entries = [
            bytes(entry)
            for (entry,) in rows(
                "SELECT entry FROM audit_event JOIN audit_leaf ON event_id = id ORDER BY idx"
            )
        ]
        self.leaves = leaves
        edge = TreeEdge()
        for tile, data in [*edge.extend(leaves), *edge.partial_tiles()]:
            self.put(tile.path, data)
        for start in range(0, len(entries), TILE_WIDTH):
            bundle = entries[start : start + TILE_WIDTH]
            self.put(Tile(None, start // TILE_WIDTH, len(bundle)).path, encode_bundle(bundle))
        note = self.signed(leaves)
        self.put(CHECKPOINT_FILE, bytes(note))
        self.remember(note)
        return note

    def signed(self, leaves) -> Note:
        checkpoint = Checkpoint(ORIGIN, len(leaves), compute_root(leaves))
        return sign_checkpoint(checkpoint, [self.key], at=0)

    def remember(self, note: Note) -> None:
        checkpoint = Checkpoint.from_text(note.text)
        with connected("signer") as signer:
            signer.execute(
                "INSERT INTO audit_checkpoint (origin, size, root, note) VALUES (%s, %s, %s, %s)"
                " ON CONFLICT DO NOTHING",
                [checkpoint.origin, checkpoint.size, checkpoint.root, bytes(note).decode()],
            )

    def put(self, path: str, data: bytes) -> None:
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)

    def path(self, old: int) -> tuple[bytes, ...]:
        def node(height, index):
            return compute_root(self.leaves[index << height : (index + 1) << height])

        return tuple(consistency_path(old, len(self.leaves), node)) if old else ()


def tamper(*statements: str) -> None:
    """Run SQL as a superuser with all audit triggers disabled."""
    with psycopg.connect(url("postgres")) as superuser:
        tables = [
            table
            for (table,) in superuser.execute(
                "SELECT relname FROM pg_class WHERE relname LIKE 'audit\\_%' AND relkind = 'r'"
            ).fetchall()
        ]
        with disable_triggers(superuser, *tables, asleep="ALL"):
            for statement in statements:
                superuser.execute(statement)
