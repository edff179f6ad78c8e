"""Service accounts and API tokens."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.utils import timezone

from catalog.models.confirmable import Confirmable
from catalog.models.project import Project
from common.credential_expiry import NOTICE_PERIOD, SHORT_LIFETIME

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models.user import User


class ServiceAccountQuerySet(models.QuerySet["ServiceAccount"]):
    """Queries for service accounts."""

    def visible_to(self, user: "User") -> ServiceAccountQuerySet:
        """Return the service accounts of the projects that the user can see."""
        return self.filter(project__in=Project.objects.visible_to(user))


class ServiceAccount(models.Model):
    """A non-human account that belongs to one project."""

    user = models.OneToOneField(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="service_account"
    )
    project = models.ForeignKey(Project, models.PROTECT, related_name="service_accounts")
    description = models.CharField(max_length=300, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")

    objects = ServiceAccountQuerySet.as_manager()

    class Meta:
        ordering = ["user__username"]

    def __str__(self) -> str:
        return self.user.username


class TokenScope(models.TextChoices):
    """Scopes restrict a token to a subset of what its account's roles allow."""

    READ = "read", "Read"
    ARTIFACTS = "artifacts", "Register artifact versions and add evidence"
    RELEASES = "releases", "Create releases"
    CHANGES = "changes", "Submit and withdraw change requests"
    DEPLOYMENTS = "deployments", "Only pick up and report deployments"
    SNAPSHOTS = "snapshots", "Only report the live state"
    APPROVE = "approve", "Approve and reject"
    ADMIN = "admin", "Manage projects, users, policies and service accounts"


CI_JOB_SCOPES = (
    TokenScope.READ,
    TokenScope.ARTIFACTS,
    TokenScope.RELEASES,
    TokenScope.CHANGES,
)
"""The scopes a CI job can receive. Pipeline authors must not be able to approve or administer."""
DEPLOYMENT_JOB_SCOPES = (TokenScope.READ, TokenScope.DEPLOYMENTS)
TRUST_SCOPES = (*CI_JOB_SCOPES, TokenScope.DEPLOYMENTS, TokenScope.SNAPSHOTS)


class ApiTokenQuerySet(models.QuerySet["ApiToken"]):
    """Queries for API tokens."""

    def usable(self, at: "datetime | None" = None) -> ApiTokenQuerySet:
        """Return the tokens of active accounts that are neither revoked nor expired."""
        timestamp = at or timezone.now()
        return self.filter(revoked_at=None, expires_at__gt=timestamp, user__is_active=True)

    def expiring(self) -> ApiTokenQuerySet:
        """Return the usable tokens that expire soon, except short-lived ones."""
        return self.usable().filter(
            expires_at__lt=timezone.now() + NOTICE_PERIOD,
            expires_at__gt=models.F("created_at") + SHORT_LIFETIME,
        )


class ApiToken(Confirmable):
    """A bearer token. Only its SHA-256 digest is stored; 256 random bits need no slow hash."""

    user = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="api_tokens")
    name = models.CharField(max_length=100)
    prefix = models.CharField(max_length=16)
    digest = models.CharField(max_length=64, unique=True)
    scopes = ArrayField(models.CharField(max_length=20, choices=TokenScope))
    created_at = models.DateTimeField(auto_now_add=True)
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    expires_at = models.DateTimeField()
    last_used_at = models.DateTimeField(null=True, blank=True)
    revoked_at = models.DateTimeField(null=True, blank=True)
    work_is_stopped = models.BooleanField(db_default=False)
    """Whether the revocation also stops the token's pending work, including work from in-flight requests."""
    is_expiry_reported = models.BooleanField(default=False, db_default=False)
    job_repository = models.TextField(blank=True, default="", db_default="")
    job_commit = models.CharField(max_length=64, blank=True, default="", db_default="")
    """The repository and commit in the identity token that it was exchanged for, if any."""
    job_starter = models.JSONField(null=True, blank=True)
    """Who started the job according to that token, as ``{"login"?: …, "email"?: …}``."""

    secret_expires_at: "datetime | None" = None
    """Set by authentication, if a stored secret of the service account's project expires soon."""

    objects = ApiTokenQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        indexes = [models.Index(fields=["expires_at"], name="api_token_expiry")]

    def __str__(self) -> str:
        return f"{self.name} ({self.prefix}…)"

    @property
    def is_expiring(self) -> bool:
        """Whether ``expiring()`` includes this token, given that its account is active."""
        now = timezone.now()
        is_short_lived = self.expires_at <= self.created_at + SHORT_LIFETIME
        return (
            not (self.revoked_at or is_short_lived) and now < self.expires_at < now + NOTICE_PERIOD
        )

    @property
    def audit_stream(self) -> str:
        """Token events are recorded in the account's audit stream."""
        return self.user.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this token in an audit event. Never contains the token's value."""
        return {"type": "api-token", "id": self.pk, "label": self.prefix}

    @property
    def audit_project(self) -> str | None:
        """The project's slug if the token belongs to a service account."""
        account = ServiceAccount.objects.filter(user=self.user).select_related("project").first()
        return account.project.slug if account else None
