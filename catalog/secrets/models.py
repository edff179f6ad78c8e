"""Stored secrets, the bindings of secret files, and tokens that were saved as names."""

from typing import Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Q
from django.db.models.functions import Coalesce
from django.utils import timezone

from catalog.models import Project
from catalog.zones import describe_expiry
from common.credential_expiry import NOTICE_PERIOD
from common.secret_names import mask_name


class SecretSource(models.TextChoices):
    """Where a secret file is mounted. Each label is the setting that names the directory."""

    NOTIFICATIONS = "notifications", "NOTIFICATION_SECRETS_DIR"
    GATES = "gates", "GATE_SECRETS_DIR"
    WEBHOOKS = "webhooks", "WEBHOOK_SECRETS_DIR"
    RETRAINING = "retraining", "RETRAINING_SECRETS_DIR"
    MLFLOW = "mlflow", "MLFLOW_CREDENTIALS_DIR"
    KUBERNETES = "kubernetes", "KUBERNETES_CREDENTIALS_DIR"


class SecretBindingQuerySet(models.QuerySet["SecretBinding"]):
    """Queries for secret bindings."""

    def active(self) -> SecretBindingQuerySet:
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
        if self.all_projects:
            return "all projects"
        is_cluster = self.source == SecretSource.KUBERNETES
        return "no project" if is_cluster else "organization-wide subscriptions"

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
        return {"type": "secret-binding", "id": self.pk, "label": mask_name(self.name)}

    @property
    def audit_project(self) -> str | None:
        """The project's slug, if it has one."""
        return self.project.slug if self.project else None


class StoredSecretQuerySet(models.QuerySet["StoredSecret"]):
    """Queries for stored secrets."""

    def active(self) -> StoredSecretQuerySet:
        """Return the secrets that have not been deleted."""
        return self.exclude(ciphertext="")


class StoredSecret(models.Model):
    """A project's secret, encrypted in the database. It takes precedence over a file of the same name.

    Deleting a secret clears its value and keeps the row, so that the references that remain cannot
    claim a file of the same name.

    Attributes:
        hosts: the only hosts that the value may be sent to.
        version: increases with every new value.
        is_pasted: whether a form created it for one integration, so that it ends with its last use.
        expires_at: when the issuer stops accepting the value, if that is known.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="+", db_index=False)
    name = models.CharField(max_length=100)
    ciphertext = models.TextField(blank=True)
    hosts = ArrayField(models.CharField(max_length=253), default=list, blank=True)
    version = models.PositiveIntegerField(default=0)
    is_pasted = models.BooleanField(default=False, db_default=False)
    expires_at = models.DateTimeField(null=True, blank=True)
    is_expiry_reported = models.BooleanField(default=False, db_default=False)
    updated_at = models.DateTimeField(auto_now=True)
    updated_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")

    objects = StoredSecretQuerySet.as_manager()

    class Meta:
        ordering = ["name", "pk"]
        constraints = [
            models.UniqueConstraint(fields=["project", "name"], name="stored_secret_unique_name"),
        ]
        indexes = [
            models.Index(
                fields=["expires_at"], condition=Q(expires_at__isnull=False), name="secret_expiry"
            )
        ]

    def __str__(self) -> str:
        return mask_name(self.name)

    @property
    def is_active(self) -> bool:
        """Whether the secret has a value."""
        return bool(self.ciphertext)

    @property
    def is_expiring(self) -> bool:
        """Whether it expires soon, or has expired."""
        return bool(self.expires_at and self.expires_at < timezone.now() + NOTICE_PERIOD)

    def describe_expiry(self) -> str:
        """Return a phrase such as "expires on …", or nothing if the expiry is unknown."""
        return describe_expiry(self.expires_at) if self.expires_at else ""

    @property
    def encryption_context(self) -> str:
        """Ties the ciphertext to this project and name, so that it is useless in another row."""
        return f"project-secret/{self.project_id}/{self.name}"

    @property
    def audit_stream(self) -> str:
        return f"secret/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this secret in an audit event."""
        return {"type": "secret", "id": self.pk, "label": mask_name(self.name)}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class ExposureState(models.TextChoices):
    NEW = "new", "new"
    REPORTED = "reported", "reported"
    REVOKED = "revoked", "revoked"
    NOT_A_TOKEN = "not_a_token", "not a token"


class ExposedSecretQuerySet(models.QuerySet["ExposedSecret"]):
    """Queries for exposed secrets."""

    def open(self) -> ExposedSecretQuerySet:
        """Return those that no administrator has dealt with."""
        return self.filter(state__in=[ExposureState.NEW, ExposureState.REPORTED])

    def masked(self) -> ExposedSecretQuerySet:
        """Return those that must not be displayed."""
        return self.exclude(state=ExposureState.NOT_A_TOKEN)


class ExposedSecret(models.Model):
    """A secret's name that looks like a token, and that a version before 0.6.0 accepted.

    Attributes:
        project: null if a cluster, a log destination or a subscription for all projects used it.
        host: where it was meant to be sent, if known.
    """

    name = models.CharField(max_length=100)
    project = models.ForeignKey(Project, models.PROTECT, null=True, blank=True, related_name="+")
    host = models.CharField(max_length=1000, blank=True)
    state = models.CharField(max_length=20, choices=ExposureState, default=ExposureState.NEW)

    objects = ExposedSecretQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]
        constraints = [
            models.UniqueConstraint(
                "name", Coalesce("project", 0), name="exposed_secret_unique_name"
            ),
        ]

    def __str__(self) -> str:
        return mask_name(self.name)

    @property
    def audit_stream(self) -> str:
        return f"exposed-secret/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "exposed-secret", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        return self.project.slug if self.project else None
