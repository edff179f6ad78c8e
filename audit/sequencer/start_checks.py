"""Checks that the sequencer runs once per connection."""

from audit.publishing.paths import CHECKPOINT_FILE, LogPath, get_log_path
from audit.sequencer.batch import Connection, SequencerHalted
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import MalformedDocument
from audit.tlog.notes import Note
from common.storage.bucket import StorageUnavailable


def ensure_origin(connection: Connection, origin: str) -> str:
    """Set the tree's origin if it is empty and return the stored origin.

    Afterward only a recovery changes the origin, regardless of the settings.
    """
    with connection.transaction():
        connection.execute(
            "UPDATE audit_tree SET origin = %s WHERE id = 1 AND origin = ''", [origin]
        )
        row = connection.execute("SELECT origin FROM audit_tree WHERE id = 1").fetchone()
    return str(row[0]) if row else ""


def halt_if_behind(connection: Connection, log_root: LogPath | None) -> None:
    """Prevent a restored database from forking the published tree.

    The signer would reject the fork, but this check avoids building it at all.

    Raises:
        SequencerHalted: The published checkpoint is larger than the tree.
        StorageUnavailable: The bucket cannot be read, so that is unknown.
    """
    row = connection.execute("SELECT origin, incarnation, size FROM audit_tree").fetchone()
    if log_root is None or row is None:
        return
    origin, incarnation, size = row
    published = read_published_checkpoint(get_log_path(log_root, incarnation))
    if published is None or published.origin != origin or published.size <= size:
        return
    # Read the tree again, because another sequencer may have extended it in the meantime.
    [(size,)] = connection.execute("SELECT size FROM audit_tree")
    if published.size > size:
        raise SequencerHalted(
            f"{published.size} entries of {origin} are published, but the database has only "
            f"{size}. It was restored from an older backup. Recover the log first: manage.py "
            "recover_log"
        )


def read_published_checkpoint(directory: LogPath) -> Checkpoint | None:
    """Return the published checkpoint without verifying it, or None if it is unreadable.

    Raises:
        StorageUnavailable: The bucket cannot be read.
    """
    try:
        return Checkpoint.from_text(Note.parse((directory / CHECKPOINT_FILE).read_bytes()).text)
    except StorageUnavailable:
        raise
    except OSError, MalformedDocument:
        return None
