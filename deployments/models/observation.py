"""Live state snapshots and the watcher's lease."""

from typing import TYPE_CHECKING

from django.db import models
from django.utils import timezone

from catalog.models import Environment, Project

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models import User


class SnapshotQuerySet(models.QuerySet["Snapshot"]):
    def visible_to(self, user: "User") -> SnapshotQuerySet:
        """Return the snapshots in projects that the user can view."""
        return self.filter(environment__project__in=Project.objects.visible_to(user))

    def at(self, timestamp: "datetime") -> SnapshotQuerySet:
        """Return the snapshots up to a time, newest first."""
        return self.filter(seen_at__lte=timestamp).order_by("-seen_at", "-id")


class Snapshot(models.Model):
    """An immutable record of an environment's live state, valid until the next snapshot."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="snapshots")
    seen_at = models.DateTimeField(default=timezone.now)
    images = models.JSONField()
    """A sorted ``[{workload_kind, workload, container, image, digest}]``. An unreported digest is empty."""
    is_known = models.BooleanField(default=True)
    """If false, the live state was unknown from this time, and ``images`` is the last observation."""
    why_not = models.TextField(blank=True)

    objects = SnapshotQuerySet.as_manager()

    class Meta:
        ordering = ["-seen_at", "-id"]
        indexes = [
            models.Index(fields=["environment", "-seen_at", "-id"], name="what_ran_at_a_moment"),
            models.Index(
                fields=["environment"], condition=models.Q(is_known=False), name="observation_gaps"
            ),
        ]

    def __str__(self) -> str:
        return f"live state of {self.environment} at {self.seen_at:%Y-%m-%d %H:%M:%S}"


class Watcher(models.Model):
    """The lease of the active watcher process. Other watchers stand by until it expires."""

    id = models.PositiveSmallIntegerField(primary_key=True, default=1)
    holder = models.CharField(max_length=120, blank=True)
    lease_until = models.DateTimeField()

    class Meta:
        constraints = [models.CheckConstraint(condition=models.Q(id=1), name="one_watcher")]

    def __str__(self) -> str:
        return self.holder or "no watcher"
