"""The GitHub App, and the repositories that each project may use it for."""

from typing import Any, Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Q
from django.utils import timezone

from catalog.models import Project
from common.github import get_github_api_url
from integrations.ci_gates.models import GateConnection
from integrations.outbound.connection_lease import LeasedConnection

SECRET_CONTEXT: Final = "github-app"  # noqa: S105 -- an encryption context, not a secret


def get_webhook_url() -> str:
    """Return the URL that receives the App's webhooks for all repositories."""
    return f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/github-app/webhook/"


class GitHubApp(LeasedConnection):
    """The registered App. The table has at most one row.

    Attributes:
        url: ``https://github.com``, or the URL of a GitHub Enterprise Server.
        recovered_until: when the last complete search for failed deliveries started.
        recovered: the GUIDs of the failed deliveries that it found, which the next search skips.
    """

    id = models.PositiveSmallIntegerField(primary_key=True, default=1)
    url = models.CharField(max_length=200)
    app_id = models.PositiveBigIntegerField()
    encrypted_private_key = models.TextField()
    encrypted_webhook_secret = models.TextField()
    recovered_until = models.DateTimeField(default=timezone.now)
    recovered = models.JSONField(default=list)

    class Meta:
        verbose_name = "GitHub App"
        constraints = [models.CheckConstraint(condition=Q(id=1), name="one_github_app")]

    def __str__(self) -> str:
        return f"GitHub App {self.app_id}"

    @property
    def api_url(self) -> str:
        return get_github_api_url(self.url)

    @property
    def audit_stream(self) -> str:
        return "github-app/1"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to the App in audit events."""
        return {"type": "github-app", "id": self.app_id, "label": str(self)}

    @property
    def audit_project(self) -> None:
        return None


class RepositoryAssignment(models.Model):
    """An administrator's permission for one project to use the App in one repository.

    Attributes:
        repository_id: GitHub's ID, which survives renames. Webhooks and tokens use only this.
        name: ``owner/name`` at the time of the assignment.
        environment_prefix: the project owns the GitHub environments whose names start with this.
            The prefixes of one repository never overlap.
        grants: the ``AppGrant`` values that let the project write to the repository.
        connection: the CI gate that holds the project's gate requests.
    """

    app = models.ForeignKey(GitHubApp, models.PROTECT, related_name="assignments")
    project = models.ForeignKey(Project, models.PROTECT, related_name="+")
    repository_id = models.PositiveBigIntegerField()
    installation_id = models.PositiveBigIntegerField()
    name = models.CharField(max_length=200)
    environment_prefix = models.CharField(max_length=64, blank=True)
    grants = ArrayField(models.CharField(max_length=20), default=list, db_default=[], blank=True)
    connection = models.OneToOneField(GateConnection, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["repository_id", "project"],
                name="one_assignment_per_repository_and_project",
            )
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def api_url(self) -> str:
        return f"{self.app.api_url}/repos/{self.name}"

    @property
    def audit_stream(self) -> str:
        return f"github-repository/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to this assignment in audit events."""
        return {"type": "github-repository", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> str:
        return self.project.slug
