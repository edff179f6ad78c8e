"""Releases: immutable, hashed sets of artifact versions."""

from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.core.validators import RegexValidator
from django.db import models

from catalog.models import DIGEST, ArtifactVersion, Confirmable, Environment, Project

if TYPE_CHECKING:
    from catalog.models import User

VERSION = RegexValidator(
    r"^[A-Za-z0-9]([A-Za-z0-9.+_-]{0,126}[A-Za-z0-9])?\Z",
    "Use letters, digits, dots, hyphens, plus signs and underscores. Start and end with a letter or digit.",
)


class ReleaseQuerySet(models.QuerySet["Release"]):
    def visible_to(self, user: "User") -> ReleaseQuerySet:
        """Return the releases in projects that the user can see."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def composed_from(self, sources: Iterable[Release]) -> ReleaseQuerySet:
        """Return the composed releases with an item from one of these releases."""
        return self.filter(pk__in=ReleaseItem.objects.filter(source__in=sources).values("release"))


class Release(Confirmable):
    """An immutable set of artifact versions."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="releases")
    version = models.CharField(max_length=128, validators=[VERSION])
    notes = models.TextField(blank=True, max_length=20000)
    content_digest = models.CharField(max_length=71, validators=[DIGEST])
    sealed_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    sealed_at = models.DateTimeField(auto_now_add=True)
    artifact_versions = models.ManyToManyField(
        ArtifactVersion,
        through="ReleaseItem",
        through_fields=("release", "artifact_version"),
        related_name="releases",
    )
    composed_for = models.ForeignKey(
        Environment, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """Set if Gatehouse composed it from other releases. It can be deployed only there."""
    restores = models.ForeignKey(
        "releases.ChangeRequest", models.PROTECT, null=True, blank=True, related_name="+"
    )
    """If composed for a rollback, the request after whose deployment its versions ran together."""
    base = models.ForeignKey("self", models.PROTECT, null=True, blank=True, related_name="+")
    """If composed for Helm, the release to which the deployed chart and images were added."""

    objects = ReleaseQuerySet.as_manager()

    is_new = False
    """Whether this instance was just created rather than loaded."""

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "version"], name="release_version_once_per_project"
            ),
        ]

    def __str__(self) -> str:
        return self.version

    @cached_property
    def sources(self) -> list[Release]:
        """The releases whose creators and quarantines count as its own.

        A chart or image that was added to a release stays as it is, so its source is not among them.
        """
        if self.restores_id:
            return list(Release.objects.filter(pk__in=self.items.values("source")).order_by("pk"))
        return [self.base] if self.base else []

    @property
    def audit_stream(self) -> str:
        return f"release/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {
            "type": "release",
            "id": self.pk,
            "label": f"{self.project.slug} {self.version}",
            "digest": self.content_digest,
        }

    @property
    def audit_project(self) -> str:
        return self.project.slug


class ReleaseItem(models.Model):
    """One artifact version in a release; an artifact appears once."""

    release = models.ForeignKey(Release, models.PROTECT, related_name="items")
    artifact_version = models.ForeignKey(
        ArtifactVersion, models.PROTECT, related_name="release_items"
    )
    source = models.ForeignKey(Release, models.PROTECT, null=True, blank=True, related_name="+")
    """In a composed release, the ordinary release that the version came from. Its reports apply."""

    class Meta:
        ordering = ["id"]
        constraints = [
            models.UniqueConstraint(
                fields=["release", "artifact_version"], name="version_once_per_release"
            ),
        ]

    def __str__(self) -> str:
        return str(self.artifact_version)

    def is_covered_by(self, release_id: int | None) -> bool:
        """Return whether the reports about a release apply to this item."""
        return release_id is not None and release_id in {self.release_id, self.source_id}
