"""Attach the latest checkpoint to outgoing messages, making each recipient an informal witness."""

from audit.models import Tree
from audit.sealing import note_of
from audit.witness.cosigning import newest_checkpoint


def enclosed_checkpoint() -> str | None:
    """Return the signed note with its cosignatures, or None if nothing is signed yet."""
    checkpoint = newest_checkpoint(Tree.objects.get())
    return bytes(note_of(checkpoint)).decode() if checkpoint else None
