"""The status of events (recorded, sealed or witnessed) and their inclusion proofs."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final

from django.conf import settings
from django.db.models.expressions import RawSQL

from audit.doctor.finding import rows
from audit.models import Checkpoint, Event, EventQuerySet, Leaf, RefusedEntry, Tree
from audit.publishing.places import directory_of
from audit.publishing.reader import LogFiles
from audit.tlog.notes import Note, Signature
from audit.tlog.proofs import InclusionProof


class Seal(StrEnum):
    """An event's status badge. Each status implies the previous one."""

    RECORDED = "recorded"
    SEALED = "sealed"
    WITNESSED = "witnessed"


@dataclass(frozen=True)
class Sealing:
    """An event's status and position in the log.

    Attributes:
        seal: The status.
        index: The leaf index, or None if the event is not sequenced yet.
        size: The size of the first signed checkpoint that covers the event, if any.
    """

    seal: Seal
    index: int | None = None
    size: int | None = None


class NotSealed(Exception):
    """No signed checkpoint covers the event."""


_STANDING: Final = """
SELECT l.event_id, l.idx,
    (SELECT min(c.size) FROM audit_checkpoint c WHERE c.origin = t.origin AND c.size > l.idx),
    l.idx < (SELECT max(c.size) FROM audit_quorum q JOIN audit_checkpoint c ON c.id = q.checkpoint_id
             WHERE c.origin = t.origin)
FROM audit_leaf l CROSS JOIN audit_tree t
WHERE l.event_id = ANY(%s)
"""


def sealing_of(event_ids: Collection[int]) -> dict[int, Sealing]:
    """Return the status of each event, in one query."""
    statuses = dict.fromkeys(event_ids, Sealing(Seal.RECORDED))
    for event_id, index, size, is_witnessed in rows(_STANDING, list(event_ids)):
        seal = Seal.RECORDED if size is None else Seal.SEALED
        statuses[event_id] = Sealing(Seal.WITNESSED if is_witnessed else seal, index, size)
    return statuses


_SIZES: Final = """
SELECT coalesce((SELECT max(c.size) FROM audit_checkpoint c WHERE c.origin = t.origin), 0),
    coalesce((SELECT max(c.size) FROM audit_quorum q JOIN audit_checkpoint c ON c.id = q.checkpoint_id
              WHERE c.origin = t.origin), 0)
FROM audit_tree t
"""
_OF_SEAL: Final = {
    Seal.RECORDED: (
        "SELECT event_id FROM audit_pending UNION ALL SELECT event_id FROM audit_refusedentry"
        " UNION ALL SELECT event_id FROM audit_leaf WHERE idx >= %s"
    ),
    Seal.SEALED: "SELECT event_id FROM audit_leaf WHERE idx < %s AND idx >= %s",
    Seal.WITNESSED: "SELECT event_id FROM audit_leaf WHERE idx < %s",
}


def with_seal(events: EventQuerySet, seal: Seal) -> EventQuerySet:
    """Filter events by status. Runs one query for the signed and witnessed sizes."""
    ((signed, witnessed),) = rows(_SIZES)
    bounds = {
        Seal.RECORDED: [signed],
        Seal.SEALED: [signed, witnessed],
        Seal.WITNESSED: [witnessed],
    }
    return events.filter(pk__in=RawSQL(_OF_SEAL[seal], bounds[seal]))  # noqa: S611 -- constants


def with_sealing(events: Sequence[Event]) -> None:
    """Set ``sealing`` on each event, in one query."""
    statuses = sealing_of([event.pk for event in events]) if events else {}
    for event in events:
        event.sealing = statuses[event.pk]  # type: ignore[attr-defined]  # not a model field


def log_files() -> LogFiles:
    """Return the published files of the current log."""
    incarnation = Tree.objects.values_list("incarnation", flat=True).get()
    return LogFiles(directory_of(Path(settings.LOG_ROOT), incarnation))


def note_of(checkpoint: Checkpoint) -> Note:
    """Return a checkpoint's signed note with all its cosignatures."""
    lines = checkpoint.cosignatures.order_by("pk").values_list("line", flat=True)
    signatures = [Signature.of_line(line.rstrip("\n")) for line in lines]
    return Note.of(checkpoint.note.encode()).and_signatures(signatures)


def newest_checkpoint(*, above: int = -1) -> Checkpoint | None:
    """Return the latest checkpoint larger than ``above``, preferring witnessed checkpoints."""
    covering = Checkpoint.objects.filter(
        origin__in=Tree.objects.values("origin"), size__gt=above
    ).order_by("-size")
    return covering.filter(quorum__isnull=False).first() or covering.first()


def proof_of(event: Event) -> bytes:
    """Return an event's inclusion proof as a ``.tlog-proof`` file.

    Raises:
        NotSealed: The event was rejected or is not signed yet.
        OSError: The published tiles are unreadable.
    """
    rejection = RefusedEntry.objects.filter(event=event).first()
    if rejection:
        raise NotSealed(f"The event has no proof because the log rejected it. {rejection.reason}")
    index = Leaf.objects.filter(event=event).values_list("idx", flat=True).first()
    checkpoint = newest_checkpoint(above=index) if index is not None else None
    if index is None or checkpoint is None:
        raise NotSealed(
            "The event is recorded but not yet covered by a signed checkpoint. Try again in a few seconds."
        )
    path = log_files().inclusion_path(index, checkpoint.size)
    return bytes(InclusionProof(index, tuple(path), bytes(note_of(checkpoint))))
