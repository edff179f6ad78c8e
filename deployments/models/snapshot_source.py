"""The hosts and scheduled jobs that report what runs in an environment."""

from datetime import datetime, timedelta
from typing import Final

from django.conf import settings
from django.core.validators import MaxValueValidator, MinValueValidator, RegexValidator
from django.db import models
from django.utils import timezone

from catalog.models import Environment

DEFAULT_INTERVAL_SECONDS: Final = 3600
MAX_INTERVAL_SECONDS: Final = 7 * 24 * 3600
MAX_LATENESS: Final = timedelta(minutes=6)
SET_INTERVAL_ACTION: Final = "set_source_interval"
RETIRE_ACTION: Final = "retire_source"

SOURCE_NAME_VALIDATOR: Final = RegexValidator(
    r"^[A-Za-z0-9][A-Za-z0-9._:/@-]{0,99}\Z",
    "Use up to 100 letters, digits and the characters . _ : / @ -, starting with a letter or digit.",
)


class SnapshotSourceQuerySet(models.QuerySet["SnapshotSource"]):
    def active(self) -> SnapshotSourceQuerySet:
        return self.filter(retired_at=None)


class SnapshotSource(models.Model):
    """A source and its last report. ``Snapshot`` keeps the history of all sources together."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="snapshot_sources")
    name = models.CharField(max_length=100, validators=[SOURCE_NAME_VALIDATOR])
    interval_seconds = models.PositiveIntegerField(
        default=DEFAULT_INTERVAL_SECONDS,
        validators=[MinValueValidator(1), MaxValueValidator(MAX_INTERVAL_SECONDS)],
    )
    reported_at = models.DateTimeField()
    reported_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    is_confirmed = models.BooleanField(default=True)
    """Whether the credential of the last report was."""
    images = models.JSONField(default=list)
    """The last report, in the format of ``Snapshot.images``."""
    artifacts = models.JSONField(default=dict)
    """The deployed artifacts that it has reported, and must keep reporting.

    Each has the ID of the last deployment that the source has seen complete, or 0.
    """
    unverified = models.JSONField(default=dict, db_default={}, blank=True)
    """Why items of the last report could not be verified, by their name in ``images``."""
    platform_candidates = models.JSONField(default=dict, db_default={}, blank=True)
    """By artifact, the digests that may be its platforms, each with the deployment when it appeared."""
    excluded_patterns = models.JSONField(default=list, db_default=[], blank=True)
    """What the host left out of the last report's folders, with ``snapshot --exclude``."""
    retired_at = models.DateTimeField(null=True, blank=True)
    was_replaced = models.BooleanField(default=False, db_default=False)
    """Whether it was retired without a person."""

    objects = SnapshotSourceQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment", "name"],
                condition=models.Q(retired_at=None),
                name="one_active_source_per_name",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def due_at(self) -> datetime:
        return self.reported_at + timedelta(seconds=self.interval_seconds)

    @property
    def overdue_at(self) -> datetime:
        """Allows a tenth of the interval more, because an hourly job does not end exactly on the hour."""
        return self.due_at + min(timedelta(seconds=self.interval_seconds / 10), MAX_LATENESS)

    @property
    def is_overdue(self) -> bool:
        return self.overdue_at <= timezone.now()
