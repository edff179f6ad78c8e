"""OIDC trusts and used identity tokens."""

from typing import Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models import Q

from catalog.models import Confirmable, ServiceAccount, TokenScope
from catalog.models.service_account import DEPLOYMENT_JOB_SCOPES


class TrustQuerySet(models.QuerySet["Trust"]):
    """Queries for OIDC trusts."""

    def active(self) -> TrustQuerySet:
        """Return the unrevoked trusts of active service accounts."""
        return self.filter(ended_at=None, account__user__is_active=True)


class Trust(Confirmable):
    """Allows CI jobs with matching claims to authenticate as a service account."""

    account = models.ForeignKey(ServiceAccount, models.PROTECT, related_name="trusts")
    kind = models.CharField(max_length=20)
    """The issuer type, which is a module in ``issuers/``."""
    issuer = models.CharField(max_length=500)
    identity = models.CharField(max_length=1000)
    """The immutable claims, as joined by ``Issuer.get_identity``. Looked up at each sign-in."""
    claims = models.JSONField()
    """All required claims. Values must match exactly, except for ``refs/tags/*``."""
    scopes = ArrayField(models.CharField(max_length=20, choices=TokenScope))
    keys = models.JSONField(null=True, blank=True)
    """The JWKS of an unreachable issuer. These keys apply to this trust only."""
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    last_used_at = models.DateTimeField(null=True, blank=True)
    ended_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    ended_at = models.DateTimeField(null=True, blank=True)

    objects = TrustQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["account", "issuer", "claims"],
                condition=Q(ended_at=None),
                name="trusted_once_by_a_machine",
            ),
        ]
        indexes = [
            models.Index(
                fields=["issuer", "identity"],
                condition=Q(ended_at=None),
                name="trusts_of_an_identity",  # used by every sign-in
            ),
        ]

    def __str__(self) -> str:
        return f"{self.kind} {self.identity}"

    @property
    def is_for_deployments(self) -> bool:
        """Whether it is the trust of a deployment job."""
        return set(self.scopes) == set(DEPLOYMENT_JOB_SCOPES)

    @property
    def is_single_purpose(self) -> bool:
        """Whether its job only deploys or sends snapshots, and gets no scope from a broader trust."""
        return self.is_for_deployments or self.scopes == [TokenScope.SNAPSHOTS]

    @property
    def audit_stream(self) -> str:
        """The audit stream of the service account."""
        return self.account.user.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to this trust in audit events."""
        return {"type": "ci-trust", "id": self.pk, "label": str(self)[:200]}

    @property
    def audit_project(self) -> str:
        """The slug of the service account's project."""
        return self.account.project.slug


class UsedToken(models.Model):
    """An identity token that was exchanged, stored to prevent replay."""

    digest = models.CharField(max_length=64, unique=True)
    """SHA-256 of the issuer and ``jti``, or of the token if it has no ``jti``."""
    key_digest = models.CharField(max_length=64)
    """SHA-256 of the idempotency key. Only a caller with that key can reuse the token."""
    until = models.DateTimeField(db_index=True)
    """When the token expires and the row can be deleted."""

    def __str__(self) -> str:
        return self.digest[:12]
