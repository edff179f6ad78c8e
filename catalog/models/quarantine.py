"""Quarantines, which block a release or artifact version from being deployed."""

from collections.abc import Collection
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.db import models
from django.db.models.expressions import Combinable
from django.db.models.functions import Left

from catalog.models.artifact import DIGEST
from catalog.models.project import Project

if TYPE_CHECKING:
    from catalog.models.user import User


class QuarantineKind(models.TextChoices):
    """The type of the quarantined content."""

    VERSION = "version", "Artifact version"
    RELEASE = "release", "Release"


class QuarantineQuerySet(models.QuerySet["Bar"]):
    """Queries for quarantines."""

    def visible_to(self, user: "User") -> QuarantineQuerySet:
        """Return the quarantines that apply to the projects that the user can see."""
        return self.filter(
            models.Q(everywhere=True) | models.Q(project__in=Project.objects.visible_to(user))
        )

    def redacted_for(self, user: "User") -> QuarantineQuerySet:
        """Return the visible quarantines, annotated with ``visible_project`` and ``visible_label``.

        A quarantine for all projects shows its digest and reason to everyone. Its project and label
        are shown only to users who can see that project.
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

    def active(self) -> QuarantineQuerySet:
        """Return the quarantines that have not been removed."""
        return self.filter(lifted_at=None)

    def applying_to(self, project: int | Combinable) -> QuarantineQuerySet:
        """Return the quarantines that apply to the project, including removed ones."""
        return self.filter(models.Q(everywhere=True) | models.Q(project=project))

    def for_digests(
        self, digests: Collection[str | Combinable], project: int | Combinable
    ) -> QuarantineQuerySet:
        """Return the quarantines of these digests that apply to the project, including removed ones."""
        return self.applying_to(project).filter(digest__in=digests)


def build_quarantines_sql(digests: str, project: str) -> str:
    """Return ``active().for_digests()`` as SQL that selects the digests. The arguments are SQL too."""
    return (
        f"SELECT b.digest FROM catalog_bar b WHERE b.lifted_at IS NULL AND b.digest IN ({digests})"  # noqa: S608 -- column names
        f" AND (b.everywhere OR b.project_id = {project})"
    )


class Bar(models.Model):
    """A quarantine. It identifies content by digest, so renaming the content does not bypass it."""

    kind = models.CharField(max_length=10, choices=QuarantineKind)
    digest = models.CharField(max_length=71, validators=[DIGEST])
    label = models.CharField(max_length=400)
    """The content's name when it was quarantined, such as ``payments-api 1.4.0``."""
    project = models.ForeignKey(Project, models.PROTECT, related_name="bars")
    """The project in which the quarantine was created and applies."""
    everywhere = models.BooleanField(default=False)
    """Whether the quarantine also applies to all other projects."""
    reason = models.TextField(max_length=2000)
    barred_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    barred_at = models.DateTimeField(auto_now_add=True)
    lifted_at = models.DateTimeField(null=True, blank=True)
    lifted_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    why_lifted = models.TextField(max_length=2000, blank=True)

    objects = QuarantineQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["digest", "project", "everywhere"],
                condition=models.Q(lifted_at=None),
                name="barred_once_at_a_time",
            ),
            models.CheckConstraint(
                condition=models.Q(kind__in=QuarantineKind.values), name="barred_kind_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(lifted_at=None, lifted_by=None, why_lifted="")
                | models.Q(lifted_at__isnull=False, lifted_by__isnull=False),
                name="a_lifted_bar_says_by_whom",
            ),
        ]
        indexes = [models.Index(fields=["digest"], name="bars_by_digest")]

    def __str__(self) -> str:
        return f"quarantine of {self.label}"

    @property
    def audit_stream(self) -> str:
        return f"bar/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this quarantine in an audit event."""
        return {"type": "bar", "id": self.pk, "label": self.label, "digest": self.digest}

    @property
    def audit_project(self) -> str:
        """The slug of the project in which the quarantine was created."""
        return self.project.slug
