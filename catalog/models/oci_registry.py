"""The registries that hold a project's images and charts."""

from typing import Any
from urllib.parse import urlsplit

from django.db import models
from django.db.models import Q

from catalog.models.project import Project


class OciRegistryQuerySet(models.QuerySet["OciRegistry"]):
    """Queries for registries."""

    def active(self) -> OciRegistryQuerySet:
        """Return the registries that have not been removed."""
        return self.filter(removed_at=None)


class OciRegistry(models.Model):
    """An OCI registry or Helm chart repository that a project reads from.

    Attributes:
        url: the scheme, host and port.
        secret: the name of the project secret with the password or token; empty if public.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="oci_registries")
    url = models.CharField(max_length=300)
    username = models.CharField(max_length=200, blank=True)
    secret = models.CharField(max_length=100, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)
    removed_at = models.DateTimeField(null=True, blank=True)

    objects = OciRegistryQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "url"],
                condition=Q(removed_at=None),
                name="oci_registry_once_per_project",
            )
        ]

    def __str__(self) -> str:
        return self.host

    @property
    def host(self) -> str:
        """The host and port, as in an image reference."""
        return urlsplit(self.url).netloc

    @property
    def audit_stream(self) -> str:
        return f"oci-registry/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this registry in an audit event."""
        return {"type": "oci-registry", "id": self.pk, "label": self.host}

    @property
    def audit_project(self) -> str:
        return self.project.slug
