"""The metrics that a model version had before they were read from the registry again."""

from django.db import models
from django.utils import timezone

from models_registry.models.version import ModelVersion


class EarlierMetrics(models.Model):
    """A version's metrics and parameters up to ``replaced_at``. The first row holds the imported ones."""

    version = models.ForeignKey(ModelVersion, models.PROTECT, related_name="earlier_metrics")
    metrics = models.JSONField()
    """Same format as ``ModelVersion.metrics``."""
    parameters = models.JSONField()
    replaced_at = models.DateTimeField(default=timezone.now)
    is_corrected = models.BooleanField(default=False)
    """Whether it was imported before 0.5.0, so that it may hold another model's values."""

    class Meta:
        ordering = ["id"]
        verbose_name_plural = "earlier metrics"

    def __str__(self) -> str:
        return f"Metrics of {self.version} until {self.replaced_at:%Y-%m-%d %H:%M}"
