"""A manual fix is a person's claim, so it is no part of the environment's stored states."""

from datetime import UTC

from django.conf import settings
from django.core.validators import RegexValidator
from django.db import models
from django.urls import reverse
from django.utils import timezone

from catalog.models import Artifact, Environment
from catalog.models.artifact import DIGEST
from deployments.models import Deployment
from models_registry.models import Finding, FindingState
from releases.models.review import ReviewOutcome

MAX_TEXT_LENGTH = 4000
_VERSION = RegexValidator(
    r"^[A-Za-z0-9.+_/-]+\Z", "Use only letters, digits and . + _ / -, such as 1.4.2-hotfix."
)


class ManualFix(models.Model):
    """A change to one artifact in an environment, as reported by the person who made it."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="manual_fixes")
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="+")
    version = models.CharField(max_length=100, blank=True, validators=[_VERSION])
    digest = models.CharField(max_length=71, blank=True, validators=[DIGEST])
    reason = models.TextField(max_length=MAX_TEXT_LENGTH)
    incident = models.CharField(max_length=200, blank=True)
    fixed_at = models.DateTimeField()
    deployment = models.ForeignKey(Deployment, models.PROTECT, null=True, related_name="+")
    """The artifact's last deployment before the fix."""
    finding = models.OneToOneField(Finding, models.PROTECT, related_name="manual_fix")
    """The drift that Gatehouse observed, or else a finding of the fix's own."""
    recorded_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    recorded_at = models.DateTimeField(default=timezone.now)
    review_due_at = models.DateTimeField()
    reviewed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+"
    )
    reviewed_at = models.DateTimeField(null=True)
    outcome = models.CharField(max_length=10, choices=ReviewOutcome, blank=True)
    notes = models.TextField(max_length=MAX_TEXT_LENGTH, blank=True)

    class Meta:
        ordering = ["-id"]
        verbose_name_plural = "manual fixes"

    def __str__(self) -> str:
        return f"Manual fix of {self.artifact.display_name}"

    def get_absolute_url(self) -> str:
        names = self.environment.project.slug, self.environment.name
        return reverse("manual_fixes:detail", args=[*names, self.pk])

    @property
    def description(self) -> str:
        """What changed and when, without personal data."""
        content = " ".join(filter(None, [self.version, self.digest]))
        return (
            f"{self.artifact.display_name} was changed{f' to {content}' if content else ''} outside "
            f"Gatehouse at {self.fixed_at.astimezone(UTC):%Y-%m-%d %H:%M} UTC (self-reported)."
        )

    @property
    def resolution(self) -> str:
        """Why the fix is not shown as running; empty while it is."""
        return self.finding.comment if self.finding.state == FindingState.SETTLED else ""

    @property
    def is_review_overdue(self) -> bool:
        return self.reviewed_at is None and self.review_due_at <= timezone.now()
