"""Who lifted something that blocked a change; read by ``releases.rules.approvals.self_service``."""

from django.conf import settings
from django.db import models
from django.utils import timezone

from catalog.models import Artifact, Bar, Environment, Project
from releases.models.calendar import Period


class BlockKind(models.TextChoices):
    """What was lifted, which decides the changes that it matters for."""

    OBJECTION = "objection", "A quarantine, rejection or finding"
    VALIDATION = "validation", "An input of gates that read validations"
    MODEL_CARD = "model_card", "An input of gates that read model cards"
    RESTRICTION = "restriction", "A freeze, change window, lock or pin"
    PREREQUISITE = "prerequisite", "A deployment to an earlier environment"


class LiftedBlock(models.Model):
    """One person's act on a quarantine, a model, one digest, an environment or a calendar period."""

    kind = models.CharField(max_length=12, choices=BlockKind)
    description = models.TextField()
    """Completes a sentence that starts with the person's name. Contains no personal data."""
    project = models.ForeignKey(
        Project, models.PROTECT, null=True, related_name="+", db_index=False
    )
    """Null for a calendar period, which has its own scope."""
    quarantine = models.ForeignKey(Bar, models.PROTECT, null=True, related_name="+")
    artifact = models.ForeignKey(Artifact, models.PROTECT, null=True, related_name="+")
    """Set if it is about every version of a model."""
    digest = models.CharField(max_length=71, blank=True)
    environment = models.ForeignKey(
        Environment, models.PROTECT, null=True, related_name="+", db_index=False
    )
    period = models.ForeignKey(Period, models.PROTECT, null=True, related_name="+", db_index=False)
    lifted_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="+", db_index=False
    )
    lifted_at = models.DateTimeField(default=timezone.now)
    was_involved = models.BooleanField(default=False)
    """Whether the person was involved in the content at the time, regardless of who requests it later."""

    class Meta:
        indexes = [
            models.Index(fields=["digest"], name="lifted_blocks_by_digest"),
            models.Index(fields=["kind", "lifted_at"], name="lifted_blocks_by_time"),
        ]

    def __str__(self) -> str:
        return self.description
