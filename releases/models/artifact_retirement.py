"""The removal of an artifact from an environment's approved state."""

from django.db import models
from django.utils import timezone

from catalog.models import Artifact, Environment


class ArtifactRetirement(models.Model):
    """Ends the artifact's earlier deployments to the environment. A later one brings it back.

    The user and the reason are in the audit event.
    """

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="+")
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="+")
    retired_at = models.DateTimeField(default=timezone.now)

    def __str__(self) -> str:
        return f"retirement of {self.artifact} from {self.environment}"
