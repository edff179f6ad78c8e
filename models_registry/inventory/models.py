"""Inventory records."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models.functions import Coalesce
from django.urls import reverse
from django.utils import timezone

from catalog.models import Artifact, Project, RiskTier

if TYPE_CHECKING:
    from catalog.models import User


class Lifecycle(models.TextChoices):
    """The stage of a model's life."""

    DEVELOPMENT = "development", "In development"
    ACTIVE = "active", "Active"
    DEPRECATED = "deprecated", "Deprecated"
    RETIRED = "retired", "Retired"


class InventoryModelQuerySet(models.QuerySet["InventoryModel"]):
    def visible_to(self, user: "User") -> InventoryModelQuerySet:
        """Return the records in projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user), merged_into=None)

    def with_id(self, pk: int) -> InventoryModelQuerySet:
        """Return the record with this ID, or the one that it was merged into."""
        current = Coalesce("merged_into", "pk", output_field=models.BigIntegerField())
        return self.filter(pk__in=InventoryModel.objects.filter(pk=pk).values(current=current))

    def named(self, name: str) -> InventoryModelQuerySet:
        """Return the records with this name, or whose artifact has it."""
        return self.filter(
            models.Q(name=name) | models.Q(artifact__in=Artifact.objects.named(name)),
            merged_into=None,
        )


class InventoryModel(models.Model):
    """A model across all its versions. Never deleted or unlinked, so its tier cannot be shed.

    Once it is linked to an artifact, its name follows the artifact's display name.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="inventory_models")
    name = models.CharField(max_length=200)
    artifact = models.OneToOneField(
        Artifact, models.PROTECT, null=True, blank=True, related_name="inventory_model"
    )
    """Null for a model without versions, such as a vendor's."""
    owner = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    validator = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    purpose = models.TextField(blank=True, max_length=2000)
    vendor = models.CharField(max_length=200, blank=True)
    """Empty for a model developed in house."""
    risk_tier = models.CharField(max_length=10, choices=RiskTier)
    lowered_from = models.CharField(max_length=10, choices=RiskTier, blank=True)
    """The tier before it was last lowered. Empty once the tier is that high again."""
    lowered_at = models.DateTimeField(null=True, blank=True)
    lifecycle = models.CharField(max_length=12, choices=Lifecycle, default=Lifecycle.ACTIVE)
    retired_at = models.DateTimeField(null=True, blank=True)
    dependencies = models.ManyToManyField(
        "self", symmetrical=False, blank=True, related_name="dependents"
    )
    """The models of the same project whose output this one uses."""
    created_at = models.DateTimeField(auto_now_add=True)
    edited_at = models.DateTimeField(null=True, blank=True)
    """Null while the record is as Gatehouse created it for a new artifact."""
    merged_into = models.ForeignKey(
        "self", models.PROTECT, null=True, blank=True, related_name="merged_records"
    )
    """Set on a duplicate, which remains only for its ID and history."""
    merged_owner_ids = ArrayField(
        models.BigIntegerField(),
        blank=True,
        default=list,
        db_default=models.Value([], ArrayField(models.BigIntegerField())),
    )
    """The owners of duplicates that were merged into this record while it had another owner."""

    objects = InventoryModelQuerySet.as_manager()

    class Meta:
        ordering = ["name", "id"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "name"], name="inventory_name_once_per_project"
            ),
            models.CheckConstraint(
                condition=models.Q(risk_tier__in=RiskTier.values), name="inventory_tier_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(lifecycle__in=Lifecycle.values),
                name="inventory_lifecycle_is_known",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    def get_absolute_url(self) -> str:
        return reverse("model_inventory:record", args=[self.pk])

    def set_risk_tier(self, tier: str) -> None:
        """Set the tier, and remember the highest one that it was lowered from."""
        rank = RiskTier.values.index
        highest = self.lowered_from or self.risk_tier
        if rank(tier) >= rank(highest):
            self.lowered_from, self.lowered_at = "", None
        elif rank(tier) < rank(self.risk_tier):
            self.lowered_from, self.lowered_at = highest, timezone.now()
        self.risk_tier = tier

    @property
    def owner_ids(self) -> list[int]:
        """The users who cannot validate the model because they own it."""
        return [*filter(None, [self.owner_id]), *self.merged_owner_ids]

    @property
    def is_retired(self) -> bool:
        return self.lifecycle == Lifecycle.RETIRED

    @property
    def audit_stream(self) -> str:
        return f"inventory-model/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "inventory-model", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str:
        return self.project.slug
