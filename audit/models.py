"""Models for audit events, the Merkle tree and checkpoints.

An event's ``entry``, the hashed bytes, is the source of truth. The other columns are derived from
it for querying. Entries contain pseudonyms and salted commitments instead of personal data. The
names and free text are stored in ``Disclosure``, encrypted with each data subject's key, so they
can be erased without invalidating a proof.
"""

from datetime import timedelta
from typing import Any, Final, NoReturn

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import BrinIndex
from django.db import models
from django.db.models.functions import Now

from audit.parts import FactsDecoder

MAX_SIGNING_DELAY: Final = timedelta(minutes=2)
"""How long an entry may wait for a checkpoint before that counts as a failure."""


class TransactionIdField(models.BigIntegerField):
    """PostgreSQL's 64-bit transaction id (``xid8``), which never wraps."""

    def db_type(self, connection: Any) -> str:
        return "xid8"


class EventQuerySet(models.QuerySet["Event"]):
    def for_stream(self, stream: str) -> EventQuerySet:
        """Return the events of one stream in sequence order."""
        return self.filter(stream=stream).order_by("stream_seq")


class Event(models.Model):
    """An audit event. Only ``audit.recording.record.record`` creates events."""

    id = models.BigAutoField(primary_key=True)
    uid = models.UUIDField(unique=True, editable=False)
    xid = TransactionIdField(editable=False)
    recorded_at = models.DateTimeField(editable=False)
    db_user = models.TextField(editable=False)
    stream = models.TextField()
    stream_seq = models.BigIntegerField(editable=False)
    body = models.TextField(null=True)  # noqa: DJ001 -- moves into the entry, then NULL
    type = models.TextField(editable=False)
    actor = models.TextField(editable=False)
    project = models.TextField(null=True, editable=False)  # noqa: DJ001 -- not every event has one
    facts = models.JSONField(editable=False, decoder=FactsDecoder)
    entry = models.BinaryField(editable=False)
    leaf_hash = models.BinaryField(editable=False)

    objects = EventQuerySet.as_manager()

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["stream", "stream_seq"], name="audit_stream_number_once"
            ),
        ]
        indexes = [
            models.Index(fields=["project", "id"], name="audit_by_project"),
            models.Index(fields=["type", "id"], name="audit_by_type"),
            models.Index(fields=["actor", "id"], name="audit_by_actor"),
            # For filtering by API token. Events from the web UI and workers are not indexed.
            models.Index(
                models.F("facts__source__token"),
                models.F("id"),
                condition=models.Q(facts__source__token__isnull=False),
                name="audit_by_token",
            ),
            # A partial index, because failures are rare.
            models.Index(
                fields=["id"],
                condition=models.Q(facts__outcome__in=["failure", "denied", "error"]),
                name="audit_by_bad_outcome",
            ),
            # Rows are stored in time order, so a small BRIN index is enough.
            BrinIndex(
                fields=["recorded_at"], name="audit_by_time", autosummarize=True, pages_per_range=32
            ),
        ]

    def __str__(self) -> str:
        return f"{self.stream}#{self.stream_seq} {self.type}"

    def save(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise TypeError("Audit events are written by audit.recording.record.record().")

    def delete(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise TypeError("Audit events cannot be deleted.")


class Stream(models.Model):
    """The sequence counter for one aggregate's events."""

    stream = models.TextField(primary_key=True)
    last_seq = models.BigIntegerField()

    def __str__(self) -> str:
        return self.stream


class Pending(models.Model):
    """A committed event that has no leaf index yet: the sequencer's queue."""

    event_id = models.BigIntegerField(primary_key=True)

    def __str__(self) -> str:
        return str(self.event_id)


class Disclosure(models.Model):
    """The values behind an event's commitments, encrypted with their subjects' keys."""

    event_id = models.BigIntegerField(primary_key=True)
    sealed = models.JSONField()

    def __str__(self) -> str:
        return f"values of event {self.event_id}"


class Leaf(models.Model):
    """An event's position in the tree. Written by the sequencer, contiguous from 0 and immutable."""

    idx = models.BigIntegerField(primary_key=True)
    # Leaves are inserted from a join with events, which cannot be deleted, so a constraint would
    # only add cost.
    event = models.OneToOneField(Event, models.DO_NOTHING, db_constraint=False, related_name="leaf")
    leaf_hash = models.BinaryField()

    def __str__(self) -> str:
        return f"leaf {self.idx}"


class Tree(models.Model):
    """The tree's state, in a single row. The sequencer that locks the row is the leader.

    Attributes:
        origin: The log's name. Empty until the first sequencer sets it.
        incarnation: Starts at 1 and increases each time a new log is opened after a restore.
        frontier: The roots of the maximal perfect subtrees, left to right.
        sequenced_at: When leaves were last added.
    """

    id = models.SmallIntegerField(primary_key=True, default=1)
    origin = models.TextField()
    incarnation = models.IntegerField()
    size = models.BigIntegerField()
    frontier = ArrayField(models.BinaryField())
    root = models.BinaryField()
    sequenced_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.CheckConstraint(condition=models.Q(id=1), name="audit_there_is_one_tree"),
        ]

    def __str__(self) -> str:
        return f"{self.origin} of {self.size}"


class Checkpoint(models.Model):
    """A signed and published tree head. ``note`` is the signed text as first published."""

    id = models.BigAutoField(primary_key=True)
    origin = models.TextField()
    size = models.BigIntegerField()
    root = models.BinaryField()
    note = models.TextField()
    signed_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["origin", "size"], name="audit_one_checkpoint_per_size"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.origin} of {self.size}"


class Cosignature(models.Model):
    """A witness's signature on a checkpoint. ``line`` is verified before it is stored."""

    id = models.BigAutoField(primary_key=True)
    checkpoint = models.ForeignKey(Checkpoint, models.PROTECT, related_name="cosignatures")
    name = models.TextField()
    key_id = models.TextField()
    line = models.TextField()
    stated_at = models.DateTimeField()
    received_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["checkpoint", "name", "key_id"], name="audit_one_cosignature_per_key"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.name} on {self.checkpoint_id}"


class Quorum(models.Model):
    """Records when a checkpoint's cosignatures first satisfied the witness policy."""

    checkpoint = models.OneToOneField(Checkpoint, models.PROTECT, primary_key=True)
    met_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"quorum of {self.checkpoint_id}"


class Anchor(models.Model):
    """An external proof of time, such as an RFC 3161 token for a checkpoint."""

    id = models.BigAutoField(primary_key=True)
    checkpoint = models.ForeignKey(Checkpoint, models.PROTECT, related_name="anchors")
    kind = models.TextField()
    authority = models.TextField()
    token = models.BinaryField()
    made_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"{self.kind} of {self.authority}"


class RefusedEntry(models.Model):
    """An event that the sequencer rejected because its entry is malformed or ambiguous.

    Such an event was written without ``audit.recording.record``. It stays in the table, and its sequence
    number is a gap in the log.
    """

    event = models.OneToOneField(
        Event, models.DO_NOTHING, primary_key=True, db_constraint=False, related_name="refused"
    )
    reason = models.TextField()
    refused_at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return f"rejected entry for event {self.event_id}"


class Halt(models.Model):
    """The reason why sequencing is halted. Recovery deletes the row."""

    id = models.BigAutoField(primary_key=True)
    said_by = models.TextField()
    reason = models.TextField()
    at = models.DateTimeField(db_default=Now())

    def __str__(self) -> str:
        return self.reason


# Import the lower subpackages' models so that Django discovers them. AuditConfig imports the others.
from audit.privacy.models import (  # noqa: E402, F401 -- model discovery; imported last to avoid a cycle
    Erasure,
    LegalHold,
    Pruning,
    RetentionPeriod,
    SubjectKey,
)
from audit.search.models import Words, WordsCursor  # noqa: E402, F401 -- model discovery; imported last to avoid a cycle
