"""Cached results of control evaluations that are too slow to run in a request."""

from datetime import timedelta
from typing import Final

from django.db import models
from django.db.models import Q
from django.utils import timezone

CLAIM_TIMEOUT: Final = timedelta(minutes=15)
"""After this long, the worker is presumed dead."""


class ControlCountQuerySet(models.QuerySet["ControlCount"]):
    def waiting(self) -> ControlCountQuerySet:
        """Return requested evaluations that no live worker has claimed."""
        idle = Q(begun_at=None) | Q(begun_at__lt=timezone.now() - CLAIM_TIMEOUT)
        return self.filter(idle, wanted_at__isnull=False)


class ControlCount(models.Model):
    """The cached check results for one scope."""

    key = models.CharField(max_length=64, unique=True)
    """A hash of the SQL and its parameters."""
    checks = models.JSONField()
    """The check names."""
    parameters = models.JSONField()
    shown = models.PositiveSmallIntegerField()
    found = models.JSONField(null=True)
    """One raw row per check, for ``parse_check_rows``."""
    counted_at = models.DateTimeField(null=True)
    wanted_at = models.DateTimeField(null=True)
    """When a refresh was requested."""
    begun_at = models.DateTimeField(null=True)

    objects = ControlCountQuerySet.as_manager()

    class Meta:
        db_table = "assurance_controlcount"

    def __str__(self) -> str:
        return f"count {self.pk}"
