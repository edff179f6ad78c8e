"""Automatic change requests for the new versions of a registered model."""

import shlex
from datetime import timedelta
from typing import Final

from django.db import models
from django.urls import reverse
from django.utils import timezone

from models_registry.models import ModelVersion, RegisteredModel

DEFAULT_PAUSE_SECONDS: Final = 60
MAX_PAUSE_SECONDS: Final = 6 * 3600
CANDIDATE_LIFETIME: Final = timedelta(days=14)
"""How long a sweep is reconsidered, and a skipped version stays in its owner's inbox."""


class ModelSubscriptionQuerySet(models.QuerySet["ModelSubscription"]):
    def pending(self) -> ModelSubscriptionQuerySet:
        """Return the subscriptions with a version to request, or a sweep to reconsider."""
        newer = get_releasable_versions().filter(
            model=models.OuterRef("model"), number__gt=models.OuterRef("last_number")
        )
        is_due = models.Q(reconsider_at__lte=timezone.now())
        return self.filter(models.Exists(newer) | is_due, is_active=True)


class ModelSubscription(models.Model):
    """While it is active, new versions are requested in the project's first environment."""

    model = models.OneToOneField(RegisteredModel, models.PROTECT, related_name="subscription")
    is_active = models.BooleanField(default=False)
    pause_seconds = models.PositiveIntegerField(null=True, blank=True)
    """A sweep ends after this time without a new version. Null to request every version."""
    first_number = models.PositiveIntegerField(default=0, db_default=0)
    """Where the latest sweep starts."""
    last_number = models.PositiveIntegerField(default=0)
    """The newest version that was considered."""
    skip_reason = models.TextField(blank=True)
    """Why that version, or its whole sweep, was not requested."""
    reconsider_at = models.DateTimeField(null=True, blank=True)
    """When to select the latest sweep's best version again. Null once the choice is final."""

    objects = ModelSubscriptionQuerySet.as_manager()

    def __str__(self) -> str:
        return f"automatic requests for {self.model}"


class ModelCandidate(models.Model):
    """A version that was part of a sweep, or that Gatehouse could not request."""

    version = models.OneToOneField(ModelVersion, models.PROTECT, related_name="candidate")
    sweep = models.PositiveIntegerField(null=True, blank=True)
    """The ``first_number`` of its sweep."""
    created_at = models.DateTimeField(auto_now_add=True)
    is_selected = models.BooleanField(default=False)
    skip_reason = models.TextField(blank=True)
    is_incompatible = models.BooleanField(default=False)
    """Whether it was skipped for its signature. A later deployment can end that."""
    task_since = models.DateTimeField(null=True, blank=True)
    """Set while the model's owner has to act on ``skip_reason``."""

    class Meta:
        indexes = [
            models.Index(
                fields=["task_since"],
                condition=models.Q(task_since__isnull=False),
                name="candidates_with_a_task",
            )
        ]

    def __str__(self) -> str:
        return f"candidate {self.version}"

    def get_absolute_url(self) -> str:
        return reverse("models_registry:version", args=[self.version_id])

    @property
    def next_step(self) -> str:
        """What the owner can do about ``skip_reason``."""
        if self.is_incompatible:
            model, number = self.version.model, self.version.number
            reference = shlex.quote(f"{model.name}/{number}")
            return (
                "Ask an engineer to ship it in one release with the image that calls it. Once CI has "
                f"built that: gatehouse ship ENVIRONMENT --version NEW_NAME --model {reference} "
                "--reuse IMAGE=VERSION"
            )
        return "If it should be deployed, request it on the version's page."


def get_releasable_versions() -> models.QuerySet[ModelVersion]:
    return ModelVersion.objects.filter(artifact_version__isnull=False, gone_at=None)
