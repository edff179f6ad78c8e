"""Model registries and their sync status."""

import uuid
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.core.validators import RegexValidator
from django.db import models
from django.utils import timezone

from catalog.models import Project
from common.http.addresses import normalize_url
from common.http.url_fields import URLField
from common.leases import build_unleased_filter
from models_registry.models.managed_service import ManagedService, parse_server_arn
from models_registry.models.registry_kind import DEFAULT_KIND, RegistryKind, get_registry_kinds

if TYPE_CHECKING:
    from catalog.models import User

DEFAULT_WORKSPACE = "default"
REGISTRY_SETTINGS = (
    "tracking_url",
    "endpoint_url",
    "workspace",
    "name_pattern",
    "credentials",
    "webhook_secret",
    "is_active",
)
"""The fields that can be edited."""

REGISTRY_NAME_VALIDATOR = RegexValidator(
    r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\Z",
    "Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.",
)
FILE_NAME_VALIDATOR = RegexValidator(
    r"^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\Z",
    "Enter a file name without a path, using letters, digits, dots, hyphens and underscores.",
)


class RegistryQuerySet(models.QuerySet["Registry"]):
    def visible_to(self, user: "User") -> RegistryQuerySet:
        """Return the registries in projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def read(self) -> RegistryQuerySet:
        """Return the enabled registries of projects that are not archived."""
        return self.filter(is_active=True, project__archived_at=None)

    def due(self) -> RegistryQuerySet:
        """Return the registries that are due for a sync and not leased."""
        now = timezone.now()
        return (
            self.read()
            .filter(sync__due_at__lte=now)
            .filter(build_unleased_filter(now, "sync__lease_until"))
        )


class Registry(models.Model):
    """A model registry whose registered models belong to a project."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="model_registries")
    name = models.CharField(max_length=63, validators=[REGISTRY_NAME_VALIDATOR])
    kind = models.CharField(max_length=40, default=DEFAULT_KIND, db_default=DEFAULT_KIND)
    """The name of a ``RegistryKind``. Never changes."""
    tracking_url = URLField(max_length=500)
    """The registry's URL, such as ``https://mlflow.example``. May include a path. Or a SageMaker ARN."""
    service = models.CharField(
        max_length=20, choices=ManagedService, blank=True, default="", db_default=""
    )
    """The managed MLflow service that ``tracking_url`` names. Empty for any other registry."""
    endpoint_url = URLField(max_length=500, blank=True, default="", db_default="")
    """Where requests to a managed service are sent instead of its public address."""
    metastore_id = models.CharField(max_length=100, blank=True, default="", db_default="")
    """The Unity Catalog metastore, which several workspaces can share. Empty until a sync reads it."""
    workspace = models.CharField(
        max_length=63, blank=True, default="", db_default="", validators=[REGISTRY_NAME_VALIDATOR]
    )
    """The MLflow workspace. Empty for the default one, or a server without workspaces."""
    credentials = models.CharField(max_length=100, blank=True, validators=[FILE_NAME_VALIDATOR])
    """File in MLFLOW_CREDENTIALS_DIR with a bearer token or ``user:password``. Optional."""
    webhook_secret = models.CharField(max_length=100, blank=True, validators=[FILE_NAME_VALIDATOR])
    """File in MLFLOW_CREDENTIALS_DIR with the webhook secret. Empty disables webhooks."""
    webhook_key = models.UUIDField(default=uuid.uuid4, unique=True, editable=False)
    """Identifies the registry in its webhook URL."""
    name_pattern = models.CharField(max_length=500, default="*")
    """Comma-separated glob patterns that select the project's models. ``*`` selects all."""
    is_active = models.BooleanField(default=True)
    """An inactive registry is not synced. Its imported data is kept."""
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")

    objects = RegistryQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        verbose_name_plural = "registries"
        constraints = [
            models.UniqueConstraint(
                fields=["project", "name"], name="registry_name_once_per_project"
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def product(self) -> RegistryKind:
        """The plugin for the registry's kind. Messages use its ``label``."""
        return get_registry_kinds()[self.kind]

    @property
    def effective_workspace(self) -> str:
        """The workspace to compare with that of another registry on the same server."""
        return self.workspace or DEFAULT_WORKSPACE

    @property
    def location(self) -> str:
        """Equal for registries that may share their models. ``metastore_id`` narrows it."""
        if self.service == ManagedService.DATABRICKS:
            return "Unity Catalog"
        if self.service == ManagedService.SAGEMAKER:
            return self.tracking_url.lower()
        address = normalize_url(self.tracking_url)
        is_default = self.effective_workspace == DEFAULT_WORKSPACE
        return address if is_default else f"{address} in {self.workspace}"

    @property
    def server_url(self) -> str:
        """The URL that requests, and so the credentials, are sent to."""
        if self.endpoint_url:
            return self.endpoint_url
        server = parse_server_arn(self.tracking_url)
        return server.url if server else self.tracking_url

    def shares_models_with(self, other: Registry) -> bool:
        """Return whether a name means the same model in both. An unknown metastore may be any."""
        metastores = {self.metastore_id, other.metastore_id} - {""}
        return self.location == other.location and len(metastores) <= 1

    @property
    def model_patterns(self) -> str:
        """The comma-separated patterns that model names are matched against."""
        return self.product.get_model_patterns(self.name_pattern)

    @property
    def audit_stream(self) -> str:
        """The stream of events about the registry itself."""
        return f"model-registry/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {
            "type": "model-registry",
            "id": self.pk,
            "label": f"{self.project.slug}/{self.name}",
        }

    @property
    def audit_project(self) -> str:
        return self.project.slug


class SyncPhase(models.TextChoices):
    IDLE = "idle", "Idle"
    MODELS = "models", "Fetching models"
    VERSIONS = "versions", "Comparing versions"
    RUNS = "runs", "Importing new versions"
    ABSENCES = "absences", "Checking for deletions"


class SyncResult(models.TextChoices):
    """How the last sync ended."""

    NEVER = "never", "Never synced"
    SUCCEEDED = "succeeded", "Up to date"
    ERRORED = "errored", "Sync failed"
    REFUSED = "refused", "Rejected"


class Sync(models.Model):
    """A registry's sync lease, progress and last result."""

    registry = models.OneToOneField(Registry, models.CASCADE, primary_key=True, related_name="sync")
    due_at = models.DateTimeField(default=timezone.now)
    """When the next sync is due."""
    lease_holder = models.CharField(max_length=120, blank=True)
    lease_until = models.DateTimeField(null=True, blank=True)
    phase = models.CharField(max_length=10, choices=SyncPhase, default=SyncPhase.IDLE)
    done = models.PositiveIntegerField(default=0)
    """Items completed in the current phase, out of ``total``."""
    total = models.PositiveIntegerField(default=0)
    """0 if unknown."""
    began_at = models.DateTimeField(null=True, blank=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    succeeded_at = models.DateTimeField(null=True, blank=True)
    """When the last full sync succeeded."""
    result = models.CharField(max_length=10, choices=SyncResult, default=SyncResult.NEVER)
    sentence = models.TextField(blank=True)
    """A summary of the last sync, or its error message."""
    failures = models.PositiveIntegerField(default=0)
    """Consecutive failures, used for backoff."""
    models_seen = models.PositiveIntegerField(default=0)
    versions_seen = models.PositiveIntegerField(default=0)
    pages = models.JSONField(default=dict)
    """Digests of the last sync's responses, used to skip unchanged pages."""

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=models.Q(phase__in=SyncPhase.values), name="sync_phase_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(result__in=SyncResult.values), name="sync_result_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"sync of {self.registry}"

    @property
    def is_running(self) -> bool:
        """Whether a worker holds the lease."""
        return self.lease_until is not None and self.lease_until > timezone.now()
