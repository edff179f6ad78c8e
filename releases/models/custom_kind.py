"""Custom evidence kinds, which users define in the UI."""

from typing import Any

from django.conf import settings
from django.db import models


class CustomKind(models.Model):
    """One immutable version of a custom kind. New reports use the latest version."""

    name = models.CharField(max_length=40)
    version = models.PositiveIntegerField()
    definition = models.JSONField()
    """`gatehouse.kind/v1`."""
    examples = models.JSONField()
    """The example reports it was tested with: `text`, `outcome` and `facts` of each."""
    made_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    made_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["name", "-version"]
        constraints = [
            models.UniqueConstraint(fields=["name", "version"], name="custom_kind_version_once"),
        ]

    def __str__(self) -> str:
        return f"{self.name} v{self.version}"

    @property
    def audit_stream(self) -> str:
        return f"evidence-kind/{self.pk}"

    @property
    def audit_project(self) -> None:
        """Kinds are shared by all projects."""
        return

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "evidence-kind", "id": self.pk, "label": str(self)}
