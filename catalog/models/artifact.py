"""Artifacts and their immutable versions."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.core.validators import RegexValidator
from django.db import models
from django.db.models import Value

from catalog.models.confirmable import Confirmable
from catalog.models.project import Project
from common.http.url_fields import URLField

if TYPE_CHECKING:
    from catalog.models.user import User

DIGEST = RegexValidator(
    r"^sha256:[0-9a-f]{64}\Z", "Enter 'sha256:' followed by 64 lowercase hexadecimal digits."
)
NULL_COMMIT = "0" * 40
"""Git's null commit ID, which stands for the start of the history."""

ARTIFACT_NAME_VALIDATOR = RegexValidator(
    r"^[A-Za-z0-9]([A-Za-z0-9._/-]{0,198}[A-Za-z0-9])?\Z",
    "Use letters, digits, dots, hyphens, underscores and slashes. Start and end with a letter or digit.",
)

REPORTED_BY_CI = models.Q(is_source_from_ci=True) | (
    models.Q(confirmation_ids=[]) & ~models.Q(registered_by__kind="person")
)
"""Selects the versions whose source is not a claim by a person or an unconfirmed credential."""


class ArtifactKind(models.TextChoices):
    """The type of an artifact."""

    IMAGE = "image", "Container image"
    MODEL = "model", "Model"
    PROMPT = "prompt", "Prompt"
    HOSTED_MODEL = "hosted_model", "Hosted model"
    DATASET = "dataset", "Dataset"
    PACKAGE = "package", "Package"
    CHART = "chart", "Chart"
    FILE = "file", "File"


class ArtifactQuerySet(models.QuerySet["Artifact"]):
    """Queries for artifacts."""

    def named(self, name: str) -> ArtifactQuerySet:
        """Return the artifact with this name or, failing that, this name in its model registry."""
        exact = Artifact.objects.filter(project=models.OuterRef("project"), name=name)
        in_registry = models.Q(registry_name=name) & ~models.Q(registry_name="")
        return self.filter(models.Q(name=name) | in_registry & ~models.Exists(exact))


class Artifact(models.Model):
    """A named build output of a project, such as an image or a model."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="artifacts")
    name = models.CharField(max_length=200, validators=[ARTIFACT_NAME_VALIDATOR])
    kind = models.CharField(max_length=20, choices=ArtifactKind)
    registry_name = models.CharField(max_length=500, blank=True, default="", db_default="")
    """The name in its model registry, if that differs and no other artifact of the project has it."""
    registry_names = ArrayField(
        models.TextField(),
        blank=True,
        default=list,
        db_default=Value([], ArrayField(models.TextField())),
    )
    """Every name that it has had there, oldest first, unless that is only ``name``. Gates match all."""

    objects = ArtifactQuerySet.as_manager()

    class Meta:
        ordering = ["name"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "name"], name="artifact_name_once_per_project"
            ),
            models.CheckConstraint(
                condition=models.Q(kind__in=ArtifactKind.values), name="artifact_kind_is_known"
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def display_name(self) -> str:
        return self.registry_name or self.name


class ArtifactVersionQuerySet(models.QuerySet["ArtifactVersion"]):
    """Queries for artifact versions."""

    def visible_to(self, user: "User") -> ArtifactVersionQuerySet:
        """Return the versions in the projects that the user can see."""
        return self.filter(artifact__project__in=Project.objects.visible_to(user))


class ArtifactVersion(Confirmable):
    """An immutable version of an artifact. The digest identifies it; ``version`` is only a label."""

    # No separate index: the indexes in Meta start with this column.
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="versions", db_index=False)
    version = models.CharField(max_length=128)
    digest = models.CharField(max_length=71, validators=[DIGEST])
    uri = models.CharField(max_length=500, blank=True)
    file_name = models.CharField(max_length=255, blank=True, default="", db_default="")
    """The full name of a file whose artifact is named without the version. Gates match both."""
    platform_digests = models.JSONField(default=dict, db_default={}, blank=True)
    """For a multi-platform image, ``{digest: platform}`` of the images that its index lists.

    Only ever read from the registry, and checked against ``digest``.
    """
    excluded_paths = models.JSONField(default=list, db_default=[], blank=True)
    """Patterns for the paths of a folder that snapshots do not compare. The digest covers them."""
    repository = models.CharField(max_length=500, blank=True)
    commit = models.CharField(max_length=64, blank=True)
    token_commit = models.CharField(max_length=64, blank=True, default="", db_default="")
    """The commit in the identity token of the job that registered it, if that contradicts ``commit``."""
    authors = models.JSONField(default=list)
    """``[{"name": …, "email": …, "login"?: …}]`` as reported by CI.

    Empty means that the authors are unknown.
    """
    authors_since = models.CharField(max_length=64, blank=True, default="", db_default="")
    """The authors cover all commits after this one.

    ``NULL_COMMIT`` means the whole history; empty means unknown.
    """
    registered_since = models.CharField(max_length=64, null=True, blank=True)  # noqa: DJ001 -- see below
    """``authors_since`` as registered, which users cannot edit. Null for Gatehouse 0.4.0 and earlier."""
    is_source_from_ci = models.BooleanField(default=False, db_default=False)
    """Whether CI repeated a person's registration, and so replaced the claimed history."""
    starting_commit = models.CharField(max_length=64, blank=True, default="", db_default="")
    """The last commit before the repository was governed here; see ``catalog.artifacts.starting_commit``."""
    source_paths = models.JSONField(default=list, db_default=[], blank=True)
    """The authors cover only commits under these paths. Empty means the whole repository."""
    authors_named_by = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=Value([], ArrayField(models.BigIntegerField())),
    )
    """IDs of the users who added authors later.

    They answer for the list, so they cannot approve this version.
    """
    vouched_by = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=Value([], ArrayField(models.BigIntegerField())),
        blank=True,
    )
    """IDs of the people who stated that they produced this version from a model registry."""
    vouched_commit = models.CharField(max_length=64, blank=True, default="", db_default="")
    """The commit of a confirmed job that stated the same. ``authors`` includes the job's people."""
    author_statements = models.JSONField(default=dict, db_default={}, blank=True)
    """Position in ``authors`` → the people who added it; see ``catalog.artifacts.author_statements``."""
    build_url = URLField(max_length=500, blank=True)
    registered_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    registered_at = models.DateTimeField(auto_now_add=True)

    objects = ArtifactVersionQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["artifact", "version"], name="version_label_once_per_artifact"
            ),
            models.CheckConstraint(
                condition=models.Q(digest__regex=r"^sha256:[0-9a-f]{64}$"),
                name="version_digest_is_sha256",
            ),
        ]
        indexes = [
            models.Index(fields=["digest"], name="artifact_version_by_digest"),
            GinIndex(fields=["platform_digests"], name="artifact_version_by_platform"),
            # For finding the versions that precede a given one.
            models.Index(fields=["artifact", "-id"], name="versions_of_artifact_in_order"),
            models.Index(
                fields=["artifact", "commit", "-id"], name="versions_of_artifact_by_commit"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.artifact.display_name} {self.version}"

    @property
    def reference(self) -> str:
        """The name for text that is signed or compared. A rename in a registry does not change it."""
        return f"{self.artifact.name} {self.version}"

    @property
    def is_vouched_for(self) -> bool:
        return bool(self.vouched_by or self.vouched_commit)

    @property
    def digests(self) -> frozenset[str]:
        """The digests that a container of this version may report: the index's and each platform's."""
        return frozenset({self.digest, *self.platform_digests})

    @property
    def audit_stream(self) -> str:
        return f"artifact-version/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The identity of this version in an audit event."""
        return {
            "type": "artifact-version",
            "id": self.pk,
            "label": self.reference,
            "digest": self.digest,
        }

    @property
    def audit_project(self) -> str:
        return self.artifact.project.slug
