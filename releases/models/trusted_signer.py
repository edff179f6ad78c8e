"""The signers whose signatures on reports a project accepts."""

from typing import Any

from django.conf import settings
from django.db import models

from catalog.models import Project


class TrustedSignerQuerySet(models.QuerySet["TrustedSigner"]):
    def active(self) -> TrustedSignerQuerySet:
        """Return the signers that have not been removed."""
        return self.filter(removed_at=None)


class TrustedSigner(models.Model):
    """A public key, or a certificate identity under a trust root. It can be removed but not edited."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="trusted_signers")
    name = models.CharField(max_length=100)
    """The signer's name in the project; `trust` in gate expressions."""
    public_key = models.TextField(max_length=10_000, blank=True)
    """PEM; empty for an identity."""
    issuer = models.CharField(max_length=300, blank=True)
    identity = models.CharField(max_length=500, blank=True)
    """The name in the certificate; `*` is allowed after the `@`."""
    repository = models.CharField(max_length=300, blank=True)
    """The URL or ID of the repository that the certificate must name; empty for any."""
    trusted_root = models.JSONField(null=True, blank=True)
    """Null for Sigstore's public root."""
    added_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    added_at = models.DateTimeField(auto_now_add=True)
    removed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    removed_at = models.DateTimeField(null=True, blank=True)

    objects = TrustedSignerQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "name"],
                condition=models.Q(removed_at=None),
                name="signer_name_once_per_project",
            ),
            models.CheckConstraint(
                condition=models.Q(public_key="") ^ models.Q(issuer="", identity=""),
                name="signer_is_a_key_or_an_identity",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def audit_stream(self) -> str:
        return f"trusted-signer/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "trusted-signer", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str:
        return self.project.slug
