"""The plots of a model version's evaluations. Gates and approval statements never read them."""

from django.db import models
from django.urls import reverse
from django.utils import timezone

from models_registry.models.version import ModelVersion


class ModelPlot(models.Model):
    """An image in the evidence storage. A file that is overwritten in the registry gets another row."""

    version = models.ForeignKey(ModelVersion, models.PROTECT, related_name="plots")
    experiment_id = models.TextField()
    run_id = models.TextField()
    path = models.TextField()
    """Relative to the run's artifacts."""
    dataset = models.TextField(blank=True)
    """The name and digest of the evaluation data, if known."""
    evaluated_at = models.DateTimeField()
    """When the run last measured the model, by the client's clock."""
    sha256 = models.CharField(max_length=64, db_index=True)
    size = models.PositiveIntegerField()
    format = models.CharField(max_length=4)
    """``png`` or ``jpeg``, from the content."""
    width = models.PositiveIntegerField()
    height = models.PositiveIntegerField()
    imported_at = models.DateTimeField(default=timezone.now)
    pruned_at = models.DateTimeField(null=True, blank=True)
    """When the retention policy deleted the file."""

    class Meta:
        ordering = ["id"]

    def __str__(self) -> str:
        return f"{self.path} of {self.version}"

    def get_absolute_url(self) -> str:
        return reverse("releases:model-plot", args=[self.pk])

    @property
    def file_name(self) -> str:
        return f"{self.sha256}.{self.format}"

    @property
    def run_url(self) -> str:
        """The link to the run that logged it. Reads the version's registry."""
        registry = self.version.model.registry
        return registry.product.build_run_url(registry, self.experiment_id, self.run_id)
