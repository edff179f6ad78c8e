"""Waivers: gate failures that a user accepted for a limited time."""

from typing import TYPE_CHECKING

from django.conf import settings
from django.db import models
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment
from catalog.models.project import in_visible_project
from releases.models.change_request import ChangeRequest

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models import User


class WaiverQuerySet(models.QuerySet["Waiver"]):
    def visible_to(self, user: "User") -> WaiverQuerySet:
        """Return the waivers in projects that the user can see."""
        if user.is_superuser and user.is_active:
            return self
        return self.filter(in_visible_project(user, "environment__project"))

    def active(self, at: "datetime | None" = None) -> WaiverQuerySet:
        """Return the waivers that are active at that time (default: now)."""
        return self.filter(
            ended_at=None,
            needs_confirmation=False,
            expires_at__gt=timezone.now() if at is None else at,
        )


class Waiver(models.Model):
    """Accepts one gate's failure until a date, for one request or for one version in an environment."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="waivers")
    """The request on which the waiver was granted."""
    environment = models.ForeignKey(Environment, models.PROTECT, related_name="waivers")
    artifact_version = models.ForeignKey(
        ArtifactVersion, models.PROTECT, null=True, blank=True, related_name="waivers"
    )
    """If set, the waiver applies to this version in every request for the environment."""
    gate = models.CharField(max_length=100)
    outcome = models.CharField(max_length=12)
    """The gate's verdict when it was waived."""
    found = models.TextField()
    """The gate's message when it was waived."""
    scope = models.JSONField(null=True, blank=True)
    """Artifact version id (or "release") → the accepted violations. Null for waivers of older releases."""
    reason = models.TextField(max_length=2000)
    compensating_control = models.TextField(max_length=2000, blank=True)
    waived_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    waived_at = models.DateTimeField(auto_now_add=True)
    needs_confirmation = models.BooleanField(default=False, db_default=False)
    """Under cross review, an author's waiver has no effect until a second person confirms it."""
    confirmed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    expires_at = models.DateTimeField()
    ended_at = models.DateTimeField(null=True, blank=True)
    """Set if the waiver was revoked before it expired."""
    ended_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    why_ended = models.TextField(max_length=2000, blank=True)

    objects = WaiverQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(ended_at=None, ended_by=None)
                | models.Q(ended_at__isnull=False, ended_by__isnull=False),
                name="an_ended_waiver_says_by_whom",
            ),
        ]
        indexes = [models.Index(fields=["expires_at"], name="waivers_by_end")]

    def __str__(self) -> str:
        return f"waiver of {self.gate}"

    @property
    def covers(self) -> list[str] | None:
        """The accepted violations; None if the waiver predates their recording."""
        if self.scope is None:
            return None
        return sorted({name for violations in self.scope.values() for name in violations})

    @property
    def is_standing(self) -> bool:
        """Whether the waiver is neither revoked nor expired."""
        return self.ended_at is None and self.expires_at > timezone.now()

    @property
    def is_pending(self) -> bool:
        """Whether it can still be confirmed: its request was neither declined nor given another waiver."""
        return (
            self.needs_confirmation
            and self.is_standing
            and self.change_request.waiver_requests.filter(waiver=self, state="pending").exists()
        )

    @property
    def status(self) -> str:
        if not self.is_standing:
            return "ended"
        return "unconfirmed" if self.needs_confirmation else "waived"
