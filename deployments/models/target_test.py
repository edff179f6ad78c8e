"""The latest connection test of a deployment target."""

from datetime import timedelta
from typing import Final

from django.db import models
from django.utils import timezone

from deployments.models.target import Target
from releases.models.target_warnings import parse_warnings

PENDING_TIMEOUT: Final = timedelta(seconds=30)
"""If a test is still pending after this long, its task is assumed lost and is queued again."""


class ConnectionTestResult(models.TextChoices):
    """The result of a connection test."""

    WAITING = "", "Testing"
    READY = "ready", "Connected"
    REFUSED = "refused", "Failed"
    NO_ANSWER = "no_answer", "No response"


class TargetTestQuerySet(models.QuerySet["TargetTest"]):
    def stale(self) -> TargetTestQuerySet:
        """Return the tests that are still pending after the timeout."""
        cutoff = timezone.now() - PENDING_TIMEOUT
        return self.filter(result=ConnectionTestResult.WAITING, asked_at__lte=cutoff)


class TargetTest(models.Model):
    """A requested connection test and its result."""

    target = models.OneToOneField(
        Target, models.CASCADE, primary_key=True, related_name="last_test"
    )
    asked_at = models.DateTimeField()
    prepares = models.BooleanField(default=False, db_default=False)
    """Whether the test creates missing resources, such as the namespace."""
    result = models.CharField(max_length=10, choices=ConnectionTestResult, blank=True)
    sentence = models.TextField(blank=True)
    warnings = models.JSONField(null=True, blank=True)
    """A serialized ``TargetWarnings``."""
    workloads = models.JSONField(default=list)
    """``[{"kind", "name", "container", "image"}]``: the containers that could be bound."""

    checks = models.JSONField(default=list, db_default=models.Value([], models.JSONField()))
    """``[{"name", "outcome", "sentence"}]``: the result of probing each post-deploy check once."""

    model_references = models.JSONField(
        default=list, db_default=models.Value([], models.JSONField())
    )
    """The models and prompts that could be bound; see ``deployments.targets.model_offers``."""

    inventory = models.JSONField(null=True, blank=True)
    """What an import would register; see ``deployments.targets.importing.inventory``."""

    objects = TargetTestQuerySet.as_manager()

    def __str__(self) -> str:
        return f"connection test of {self.target}"

    @property
    def has_warnings(self) -> bool:
        return bool(parse_warnings(self.warnings, self.asked_at.isoformat(), self.sentence).risks)
