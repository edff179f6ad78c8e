"""The progress of writing a model's status tags to MLflow."""

from django.db import models
from django.utils import timezone

from models_registry.models.registered_model import RegisteredModel


class StatusTagSync(models.Model):
    """Tracks whether the tags on a model's versions reflect its change requests."""

    model = models.OneToOneField(
        RegisteredModel, models.CASCADE, primary_key=True, related_name="status_tag_sync"
    )
    fingerprint = models.CharField(max_length=32, blank=True)
    """Digest of the change requests that the tags reflect. Empty until a write has completed."""
    is_stale = models.BooleanField(default=False)
    """Whether someone else changed the tags, so that they must be compared again."""
    due_at = models.DateTimeField(default=timezone.now)
    """The earliest next attempt or, while leased, when the lease expires."""
    attempts = models.PositiveIntegerField(default=0)
    error = models.TextField(blank=True)
    """Why the last attempt failed. Empty while leased."""

    def __str__(self) -> str:
        return f"status tags of {self.model}"
