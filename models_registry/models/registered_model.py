"""Registered models imported from MLflow."""

from typing import TYPE_CHECKING, Any

from django.contrib.postgres.fields import ArrayField
from django.db import models

from catalog.models import Artifact, ArtifactKind, Project
from models_registry.models.registry import Registry

if TYPE_CHECKING:
    from catalog.models import User


def without_internal_tags(tags: dict[str, str]) -> dict[str, str]:
    """Leave out the tags in which MLflow stores a prompt."""
    prefixes = ("mlflow.prompt.", "_mlflow_")
    return {key: value for key, value in tags.items() if not key.startswith(prefixes)}


class RegisteredModelQuerySet(models.QuerySet["RegisteredModel"]):
    def visible_to(self, user: "User") -> RegisteredModelQuerySet:
        """Return the models in projects that the user can view."""
        return self.filter(registry__project__in=Project.objects.visible_to(user))


class RegisteredModel(models.Model):
    """An MLflow registered model, linked one-to-one to a catalog artifact."""

    registry = models.ForeignKey(Registry, models.PROTECT, related_name="models")
    artifact = models.OneToOneField(Artifact, models.PROTECT, related_name="registered_model")
    name = models.CharField(max_length=500)
    """The name in MLflow. May contain characters that artifact names do not allow."""
    description = models.TextField(blank=True)
    tags = models.JSONField(default=dict)
    """``{key: value}`` as of the last sync."""
    aliases = models.JSONField(default=dict)
    """``{alias: version number}`` as of the last sync."""
    created_in_mlflow_at = models.DateTimeField(null=True, blank=True)
    gone_at = models.DateTimeField(null=True, blank=True)
    """When its deletion in MLflow was detected. Imported data is kept."""
    is_deselected = models.BooleanField(default=False, db_default=False)
    """Whether a change of the registry's name patterns left it out."""
    former_names = ArrayField(models.CharField(max_length=500), default=list)
    """Previous names in MLflow, oldest first."""
    fingerprint = models.CharField(max_length=64, blank=True)
    """Digest of the MLflow fields at the last sync, for change detection."""
    taken_in_at = models.DateTimeField(auto_now_add=True)

    objects = RegisteredModelQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        constraints = [
            models.UniqueConstraint(
                fields=["registry", "name"],
                condition=models.Q(gone_at=None),
                name="model_name_once_per_registry",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def is_prompt(self) -> bool:
        """Whether this is a prompt, which MLflow stores as a model without files. Reads the artifact."""
        return self.artifact.kind == ArtifactKind.PROMPT

    @property
    def user_tags(self) -> dict[str, str]:
        return without_internal_tags(self.tags)

    def get_registry_url(self, number: int | None = None) -> str:
        """Return the link to the model, or to a version, in its registry. Empty if there is none."""
        return "" if self.gone_at else self.registry.product.build_page_url(self, number)

    @property
    def audit_stream(self) -> str:
        """The stream of events about the model and its aliases."""
        return f"model/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "model", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str:
        return self.registry.project.slug
