"""Validations of inventory models, their documents, and the conditions of validations and approvals."""

from datetime import UTC, date, datetime, time, timedelta
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from django.conf import settings
from django.db import models
from django.db.models import Q
from django.urls import reverse
from django.utils import timezone
from django.utils.text import Truncator

from catalog.models import ArtifactVersion, Project
from models_registry.inventory.models import InventoryModel
from releases.models.change_request import ChangeRequest
from releases.states import ChangeRequestState

if TYPE_CHECKING:
    from catalog.models import User

MAX_CONDITION_LENGTH: Final = 500
MAX_SUMMARY_LENGTH: Final = 4000
ABANDONED_STATES: Final = (
    ChangeRequestState.REJECTED,
    ChangeRequestState.EXPIRED,
    ChangeRequestState.WITHDRAWN,
    ChangeRequestState.SUPERSEDED,
    ChangeRequestState.FAILED,
    ChangeRequestState.ABORTED_BY_FREEZE,
    ChangeRequestState.ROLLED_BACK,
)
"""The change is not in effect, so the conditions of its approvals lapse."""


def get_end_of_day(day: date) -> datetime:
    """Return when the day ends in UTC. Due dates and expiry dates include the whole day."""
    return datetime.combine(day + timedelta(days=1), time.min, UTC)


def shorten_condition(text: str) -> str:
    return Truncator(" ".join(text.split()).removesuffix(".")).chars(80)


class ValidationOutcome(models.TextChoices):
    """A validator's conclusion."""

    APPROVED = "approved", "Approved"
    CONDITIONAL = "conditional", "Approved with conditions"
    REJECTED = "rejected", "Rejected"


class ValidationState(StrEnum):
    """The state of the validation that decides for a version. The values are those of the status badge."""

    REJECTED = "rejected"
    EXPIRED = "validation_expired"
    NOT_INDEPENDENT = "not_independent"
    MISSING = "not_validated"
    CURRENT = "validated"


class Validation(models.Model):
    """A validator's conclusion about a model. It is never edited; a later one replaces it."""

    inventory_model = models.ForeignKey(InventoryModel, models.PROTECT, related_name="validations")
    artifact_version = models.ForeignKey(
        ArtifactVersion, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The only version that it covers, under any label. Null if it covers all versions."""
    outcome = models.CharField(max_length=12, choices=ValidationOutcome)
    summary = models.TextField(max_length=MAX_SUMMARY_LENGTH, blank=True)
    expires_on = models.DateField(null=True, blank=True)
    """The last day on which it is valid. Null for a rejection."""
    validated_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    validated_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(outcome="rejected", expires_on=None)
                | Q(outcome__in=["approved", "conditional"], expires_on__isnull=False),
                name="validation_expires_unless_rejected",
            )
        ]

    def __str__(self) -> str:
        return f"validation {self.pk}"

    @property
    def is_expired(self) -> bool:
        return self.is_expired_at(timezone.now())

    def is_expired_at(self, at: datetime) -> bool:
        return self.expires_on is not None and get_end_of_day(self.expires_on) <= at

    def covers(self, version: ArtifactVersion) -> bool:
        return self.artifact_version is None or self.artifact_version.digest == version.digest

    def describe_lapse(self, at: datetime) -> str:
        """Complete the phrase "The validation …" if it is not valid at that time; else return ""."""
        if self.outcome == ValidationOutcome.REJECTED:
            return "rejected the model"
        return f"expired on {self.expires_on}" if self.is_expired_at(at) else ""


class ValidationDocument(models.Model):
    """A file of a validation, in the evidence storage. Retention never deletes it."""

    validation = models.ForeignKey(Validation, models.PROTECT, related_name="documents")
    file_name = models.CharField(max_length=255)
    sha256 = models.CharField(max_length=64, db_index=True)
    size = models.PositiveBigIntegerField()

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return self.file_name


class ConditionQuerySet(models.QuerySet["Condition"]):
    def visible_to(self, user: "User") -> ConditionQuerySet:
        """Return the conditions in projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def open(self) -> ConditionQuerySet:
        """Return the conditions that are neither closed nor lapsed."""
        return self.filter(closed_at=None).exclude(change_request__state__in=ABANDONED_STATES)

    def overdue(self, at: datetime) -> ConditionQuerySet:
        """Return the open conditions whose due date has ended by that time."""
        return self.open().filter(due_on__lt=at.astimezone(UTC).date())

    def for_display(self) -> ConditionQuerySet:
        """Load the related rows that pages and the API show."""
        return self.select_related(
            "project", "owner", "set_by", "closed_by", "inventory_model", "change_request"
        )


class Condition(models.Model):
    """Follow-up work that a validator or an approver requires by a date.

    It outlives a later validation or an invalidated approval, so that neither can shed it.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="+")
    change_request = models.ForeignKey(
        ChangeRequest, models.PROTECT, null=True, blank=True, related_name="conditions"
    )
    validation = models.ForeignKey(
        Validation, models.PROTECT, null=True, blank=True, related_name="conditions"
    )
    inventory_model = models.ForeignKey(
        InventoryModel, models.PROTECT, null=True, blank=True, related_name="conditions"
    )
    """The validation's model."""
    text = models.TextField(max_length=MAX_CONDITION_LENGTH)
    owner = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    due_on = models.DateField()
    set_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    set_at = models.DateTimeField(auto_now_add=True)
    closed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    closed_at = models.DateTimeField(null=True, blank=True)
    comment = models.TextField(max_length=MAX_SUMMARY_LENGTH, blank=True)
    """Why it was closed."""

    objects = ConditionQuerySet.as_manager()

    class Meta:
        ordering = ["due_on", "id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(change_request__isnull=False, validation=None, inventory_model=None)
                | Q(change_request=None, validation__isnull=False, inventory_model__isnull=False),
                name="condition_of_an_approval_or_a_validation",
            ),
            models.CheckConstraint(
                condition=Q(closed_at=None, closed_by=None)
                | Q(closed_at__isnull=False, closed_by__isnull=False),
                name="closed_condition_has_a_user",
            ),
        ]

    def __str__(self) -> str:
        return f"Condition {self.pk}"

    def get_absolute_url(self) -> str:
        """Return the URL of the page that lists it."""
        if self.inventory_model_id is not None:
            return reverse("model_inventory:record", args=[self.inventory_model_id]) + "#conditions"
        return reverse("portal:change-request", args=[self.change_request_id]) + "#conditions"

    @property
    def label(self) -> str:
        """The start of its text, for headings. Unlike ``str()``, it may contain personal data."""
        return shorten_condition(self.text)

    @property
    def subject(self) -> ChangeRequest | InventoryModel:
        """The object whose audit stream has the condition's events."""
        return self.change_request or self.inventory_model  # type: ignore[return-value]  # a constraint requires one

    @property
    def origin(self) -> str:
        """Where it was set, as a noun phrase."""
        if self.change_request is not None:
            return f"an approval of {self.change_request.label}"
        return f"a validation of {self.inventory_model}"

    @property
    def state(self) -> str:
        """``open``, ``overdue``, ``closed`` or ``lapsed``."""
        if self.closed_at is not None:
            return "closed"
        if self.change_request is not None and self.change_request.state in ABANDONED_STATES:
            return "lapsed"
        return "overdue" if get_end_of_day(self.due_on) <= timezone.now() else "open"

    @property
    def is_open(self) -> bool:
        return self.state in {"open", "overdue"}
