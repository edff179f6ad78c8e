"""Automatic change requests for the new versions of a registered model."""

from django.db import models

from models_registry.models import ModelVersion, RegisteredModel


class ModelSubscriptionQuerySet(models.QuerySet["ModelSubscription"]):
    def pending(self) -> "ModelSubscriptionQuerySet":
        """Return the subscriptions with a version to request."""
        newer = get_releasable_versions().filter(
            model=models.OuterRef("model"), number__gt=models.OuterRef("last_number")
        )
        return self.filter(models.Exists(newer), is_active=True)


class ModelSubscription(models.Model):
    """While it is active, each new version is requested in the project's first environment."""

    model = models.OneToOneField(RegisteredModel, models.PROTECT, related_name="subscription")
    is_active = models.BooleanField(default=False)
    last_number = models.PositiveIntegerField(default=0)
    """The newest version that was requested or skipped."""
    skip_reason = models.TextField(blank=True)
    """Why that version was not requested."""

    objects = ModelSubscriptionQuerySet.as_manager()

    def __str__(self) -> str:
        return f"automatic requests for {self.model}"


def get_releasable_versions() -> models.QuerySet[ModelVersion]:
    return ModelVersion.objects.filter(artifact_version__isnull=False, gone_at=None)
