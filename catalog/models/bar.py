"""Bars: content that was found to be bad, and may be put nowhere until somebody lifts the bar."""

from collections.abc import Collection
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.db import models
from django.db.models.functions import Left

from catalog.models.artifact import DIGEST
from catalog.models.project import Project

if TYPE_CHECKING:
    from catalog.models.user import User


class BarredKind(models.TextChoices):
    """What its digest is a digest of."""

    VERSION = "version", "Artifact version"
    RELEASE = "release", "Release"


class BarQuerySet(models.QuerySet["Bar"]):
    """Reads of bars."""

    def visible_to(self, user: "User") -> "BarQuerySet":
        """Return those that hold in the projects this account may see."""
        return self.filter(
            models.Q(everywhere=True) | models.Q(project__in=Project.objects.visible_to(user))
        )

    def redacted_for(self, user: "User") -> "BarQuerySet":
        """Return the visible ones with ``visible_project`` and ``visible_label``.

        A quarantine for all projects shows its digest and reason to everyone. Its project and its label
        there are shown only to users who can see that project.
        """
        is_visible = models.Q(project__in=Project.objects.visible_to(user))
        return self.visible_to(user).annotate(
            visible_project=models.Case(
                models.When(is_visible, then="project__slug"), default=models.Value("")
            ),
            visible_label=models.Case(
                models.When(is_visible, then="label"),
                default=Left("digest", len("sha256:") + 12),
                output_field=models.CharField(),
            ),
        )

    def standing(self) -> "BarQuerySet":
        """Return those that nobody has lifted."""
        return self.filter(lifted_at=None)

    def on(self, digests: Collection[str], project_id: int) -> "BarQuerySet":
        """Return those on this content that hold in the project, also the lifted ones."""
        holds = models.Q(everywhere=True) | models.Q(project=project_id)
        return self.filter(holds, digest__in=digests)


class Bar(models.Model):
    """One bar on one content, by its digest: names may change, and what is barred stays barred."""

    kind = models.CharField(max_length=10, choices=BarredKind)
    digest = models.CharField(max_length=71, validators=[DIGEST])
    label = models.CharField(max_length=400)
    """What it was called where it was barred, such as ``payments-api 1.4.0``."""
    project = models.ForeignKey(Project, models.PROTECT, related_name="bars")
    """Where it was barred, and where the bar holds."""
    everywhere = models.BooleanField(default=False)
    """It holds in all other projects too."""
    reason = models.TextField(max_length=2000)
    barred_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    barred_at = models.DateTimeField(auto_now_add=True)
    lifted_at = models.DateTimeField(null=True, blank=True)
    lifted_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    why_lifted = models.TextField(max_length=2000, blank=True)

    objects = BarQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["digest", "project", "everywhere"],
                condition=models.Q(lifted_at=None),
                name="barred_once_at_a_time",
            ),
            models.CheckConstraint(
                condition=models.Q(kind__in=BarredKind.values), name="barred_kind_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(lifted_at=None, lifted_by=None, why_lifted="")
                | models.Q(lifted_at__isnull=False, lifted_by__isnull=False),
                name="a_lifted_bar_says_by_whom",
            ),
        ]
        indexes = [models.Index(fields=["digest"], name="bars_by_digest")]

    def __str__(self) -> str:
        return f"bar on {self.label}"

    @property
    def audit_stream(self) -> str:
        """The stream of its events."""
        return f"bar/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """Its identity in an entry."""
        return {"type": "bar", "id": self.pk, "label": self.label, "digest": self.digest}

    @property
    def audit_project(self) -> str:
        """The slug of the project where it was barred."""
        return self.project.slug
