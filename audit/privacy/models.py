"""Models for subject keys, legal holds, erasure and retention."""

from typing import Any

from django.conf import settings
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from audit.privacy.states import ErasureState


class SubjectKey(models.Model):
    """The wrapped key that encrypts the private values of one user or service account.

    A trigger protects the row: the key can be rewrapped or destroyed, but never restored.
    """

    subject = models.TextField(primary_key=True)
    """The subject's pseudonym."""
    wrapped = models.BinaryField(null=True)
    made_at = models.DateTimeField(db_default=Now())
    destroyed_at = models.DateTimeField(null=True)

    class Meta:
        app_label = "audit"
        constraints = [
            models.CheckConstraint(
                condition=Q(wrapped=None, destroyed_at__isnull=False)
                | Q(wrapped__isnull=False, destroyed_at=None),
                name="audit_a_key_is_there_or_destroyed",
            ),
        ]

    def __str__(self) -> str:
        return f"key of {self.subject}"


class HoldKind(models.TextChoices):
    """The type of object under a legal hold."""

    SUBJECT = "subject", "User"
    PROJECT = "project", "Project"
    CHANGE_REQUEST = "change_request", "Change request"


class LegalHold(models.Model):
    """Blocks erasure and pruning of a user's, project's or change request's data until removed."""

    kind = models.CharField(max_length=20, choices=HoldKind)
    about = models.TextField()
    """The user's pseudonym, project slug or change request number."""
    reason = models.TextField()
    placed_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    placed_at = models.DateTimeField(auto_now_add=True)
    lifted_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+"
    )
    lifted_at = models.DateTimeField(null=True)

    class Meta:
        app_label = "audit"
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(kind__in=HoldKind.values), name="audit_hold_kind_is_known"
            ),
            models.CheckConstraint(
                condition=Q(lifted_by=None, lifted_at=None)
                | Q(lifted_by__isnull=False, lifted_at__isnull=False),
                name="audit_a_lifted_hold_says_by_whom",
            ),
        ]

    def __str__(self) -> str:
        return f"legal hold {self.pk}"

    @property
    def what(self) -> str:
        """A description of the held object, without personal data."""
        return {
            HoldKind.SUBJECT: f"the user {self.about}",
            HoldKind.PROJECT: f"the project {self.about}",
            HoldKind.CHANGE_REQUEST: f"CR-{self.about}",
        }[HoldKind(self.kind)]

    @property
    def audit_stream(self) -> str:
        return f"legal-hold/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "legal-hold", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        return self.about if self.kind == HoldKind.PROJECT else None


class ErasureBasis(models.TextChoices):
    """The legal ground for an erasure under GDPR Article 17(1)."""

    NOT_NEEDED = "not_needed", "No longer needed for its original purpose"
    WITHDRAWN = "withdrawn", "Consent withdrawn"
    OBJECTED = "objected", "Data subject objected"
    UNLAWFUL = "unlawful", "Unlawful processing"
    OBLIGATION = "obligation", "Legal obligation"


class Erasure(models.Model):
    """A request to erase a user's data. A second user confirms it and a worker executes it.

    Attributes:
        renewed: Gatehouse is repeating an erasure that a restore undid.
        waits_for: A message explaining why the erasure is still pending.
        counts: The number of erased items by kind.
        listing: The erased commitments, as gzipped JSON Lines.
        packs: Stored evidence packs that named the user. Their files are deleted before the
            receipt.
        receipt: The ZIP file that documents and proves the erasure.
    """

    account = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    subject = models.TextField()
    basis = models.CharField(max_length=20, choices=ErasureBasis)
    state = models.CharField(max_length=12, choices=ErasureState, default=ErasureState.REQUESTED)
    renewed = models.BooleanField(default=False)
    requested_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    requested_at = models.DateTimeField(auto_now_add=True)
    confirmed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+"
    )
    confirmed_at = models.DateTimeField(null=True)
    waits_for = models.TextField(blank=True)
    erased_at = models.DateTimeField(null=True)
    event = models.BigIntegerField(null=True)
    counts = models.JSONField(default=dict)
    listing = models.BinaryField(default=b"")
    listing_sha256 = models.CharField(max_length=64, blank=True)
    packs = models.JSONField(null=True)
    receipt = models.BinaryField(default=b"")
    receipt_sha256 = models.CharField(max_length=64, blank=True)

    class Meta:
        app_label = "audit"
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(state__in=ErasureState.values), name="audit_erasure_state_is_known"
            ),
            models.CheckConstraint(
                condition=Q(renewed=True)
                | Q(confirmed_by=None)
                | ~Q(confirmed_by=models.F("requested_by")),
                name="audit_an_erasure_takes_two",
            ),
            models.UniqueConstraint(
                fields=["subject"],
                condition=Q(state__in=["requested", "confirmed"]),
                name="audit_one_erasure_at_a_time",
            ),
        ]

    def __str__(self) -> str:
        return f"erasure {self.pk}"

    @property
    def file_name(self) -> str:
        """The receipt's download file name."""
        return f"gatehouse-erasure-{self.pk}.zip"

    @property
    def audit_stream(self) -> str:
        return f"erasure/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "erasure", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> None:
        return


class RetentionPeriod(models.Model):
    """Overrides the default retention period in ``retention.json`` for one data class."""

    name = models.CharField(max_length=40, primary_key=True)
    days = models.PositiveIntegerField(null=True)
    """None retains the data indefinitely."""
    changed_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    changed_at = models.DateTimeField(auto_now=True)

    class Meta:
        app_label = "audit"

    def __str__(self) -> str:
        return self.name


class Pruning(models.Model):
    """One run that deleted expired data of a retention class.

    Attributes:
        before: Data older than this was deleted.
        counts: The number of deleted items by kind.
    """

    name = models.CharField(max_length=40)
    before = models.DateTimeField()
    at = models.DateTimeField(db_default=Now())
    counts = models.JSONField(default=dict)
    event = models.BigIntegerField()

    class Meta:
        app_label = "audit"
        ordering = ["-id"]

    def __str__(self) -> str:
        return f"pruning of {self.name} before {self.before:%Y-%m-%d}"
