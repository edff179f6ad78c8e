"""Secret bindings."""

from typing import Any

from django.conf import settings
from django.db import models
from django.db.models import Q

from catalog.models import Project


class SecretSource(models.TextChoices):
    """Where a secret's value is stored. Each label is the setting that names the directory."""

    NOTIFICATIONS = "notifications", "NOTIFICATION_SECRETS_DIR"
    GATES = "gates", "GATE_SECRETS_DIR"
    WEBHOOKS = "webhooks", "WEBHOOK_SECRETS_DIR"
    RETRAINING = "retraining", "RETRAINING_SECRETS_DIR"
    MLFLOW = "mlflow", "MLFLOW_CREDENTIALS_DIR"
    KUBERNETES = "kubernetes", "KUBERNETES_CREDENTIALS_DIR"


class SecretBindingQuerySet(models.QuerySet["SecretBinding"]):
    """Queries for secret bindings."""

    def active(self) -> "SecretBindingQuerySet":
        """Return the bindings that have not been revoked."""
        return self.filter(revoked_at=None)


class SecretBinding(models.Model):
    """Allows one project, or all of them, to use a secret for one host.

    Revoked bindings are retained so that the secret never counts as unused again.

    Attributes:
        project: null for organization-wide subscriptions, and when ``all_projects`` is set.
        host: empty when the project cannot send the value to a host of its choice: the secret only
            signs or verifies, or contains its own URL.
        created_by: null for bindings that the upgrade derived from existing references.
    """

    name = models.CharField(max_length=100, db_index=True)
    source = models.CharField(max_length=20, choices=SecretSource)
    project = models.ForeignKey(Project, models.PROTECT, null=True, blank=True, related_name="+")
    all_projects = models.BooleanField(default=False)
    host = models.CharField(max_length=1000, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    revoked_at = models.DateTimeField(null=True, blank=True)

    objects = SecretBindingQuerySet.as_manager()

    class Meta:
        ordering = ["name", "pk"]
        constraints = [
            models.CheckConstraint(
                condition=Q(all_projects=False) | Q(project=None),
                name="secret_binding_has_one_scope",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.name} for {self.scope} ({self.destination})"

    @property
    def scope(self) -> str:
        """Who may use the secret, as part of a sentence."""
        if self.project:
            return f"project {self.project.slug}"
        return "all projects" if self.all_projects else "organization-wide subscriptions"

    @property
    def destination(self) -> str:
        """Where the secret may be sent, as part of a sentence."""
        return self.host or "no host"

    @property
    def audit_stream(self) -> str:
        return f"secret-binding/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this binding in an audit event."""
        return {"type": "secret-binding", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, if it has one."""
        return self.project.slug if self.project else None
