"""Evidence: typed reports, stored as the original file and the facts parsed from it."""

import posixpath
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from django.conf import settings
from django.contrib.postgres.expressions import ArraySubquery
from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models
from django.db.models.functions import Coalesce, JSONObject
from django.urls import reverse
from django.utils import timezone

from catalog.models import ArtifactVersion, Confirmable, Project
from common.db.compiled_query import Placeholder
from releases.models.release import Release
from report_formats.outcomes import EvidenceOutcome

if TYPE_CHECKING:
    from datetime import datetime

    from catalog.models import User


MAX_REPORT_NAME_LENGTH: Final = 200
DATA_KINDS: Final = ("datasets", "dvc")
"""The evidence kinds that identify datasets."""
MONITORING_KINDS: Final = ("evidently", "metrics")
"""The evidence kinds that can monitor a deployed model."""
UNCLASSIFIED: Final = models.Q(is_monitoring=None, kind__in=MONITORING_KINDS)
MAX_PATH_LENGTH: Final = 500

_LABELS_SQL: Final = (
    "ARRAY(SELECT label.id FROM catalog_artifactversion version JOIN catalog_artifactversion label"
    " ON label.digest = version.digest AND label.artifact_id = version.artifact_id WHERE version.id = "
)
_IDS: Final = ArrayField(models.BigIntegerField())


def build_labels_sql(version_id: str) -> str:
    """Return SQL for the array of the versions that share their reports with the one in this column."""
    return f"{_LABELS_SQL}{version_id})"


def is_about_content(versions: Iterable[int]) -> models.Func:
    """Return the condition that a report is about one of the versions, or another label of its digest."""
    return models.Func(
        models.F("artifact_version"),
        versions if isinstance(versions, Placeholder) else models.Value(list(versions), _IDS),
        template="%(expressions)s)))",
        arg_joiner=f" = ANY ({_LABELS_SQL}ANY (",
        output_field=models.BooleanField(),
    )


class EvidenceQuerySet(models.QuerySet["Evidence"]):
    def visible_to(self, user: "User") -> EvidenceQuerySet:
        """Return the evidence in projects that the user can see."""
        return self.filter(project__in=Project.objects.visible_to(user))

    def valid(self, at: "datetime | None" = None) -> EvidenceQuerySet:
        """Return the evidence that has not expired at that time (default: now)."""
        timestamp = at or timezone.now()
        return self.filter(models.Q(valid_until=None) | models.Q(valid_until__gt=timestamp))

    def about_content(self, versions: Iterable[int]) -> EvidenceQuerySet:
        """Return the reports about the versions' digests, whichever label they were uploaded to."""
        return self.filter(is_about_content(versions))

    def with_labels(self) -> EvidenceQuerySet:
        """Annotate ``labels``: the ids of all versions of the artifact that have the report's digest."""
        template = build_labels_sql("%(expressions)s")
        labels = models.Func(models.F("artifact_version"), template=template, output_field=_IDS)
        return self.annotate(labels=labels)

    def for_rerun_check(self) -> EvidenceQuerySet:
        """Load what is needed to compare the reports of different subjects."""
        replaced = Evidence.objects.filter(replaced_by=models.OuterRef("pk"))
        rows = self.without_monitoring().with_path().annotate(has_replaced=models.Exists(replaced))
        return rows.select_related(
            "run", "added_by", "release__project", "artifact_version__artifact"
        )

    def with_path(self) -> EvidenceQuerySet:
        """Load ``path`` without the rest of the run."""
        return self.annotate(path=Coalesce("run__path", models.Value("")))

    def with_replaced(self) -> EvidenceQuerySet:
        """Annotate ``path``, and ``replaces``: a short description of each report that this one replaced."""
        fields = {name: name for name in ("id", "name", "file_name", "outcome", "summary")}
        replaced = Evidence.objects.filter(replaced_by=models.OuterRef("pk")).order_by("pk")
        described = ArraySubquery(replaced.values(json=JSONObject(**fields)))
        return self.with_path().annotate(replaces=described)

    def without_monitoring(self) -> EvidenceQuerySet:
        """Return the reports that gates and comparisons can read."""
        return self.exclude(is_monitoring=True)

    def current(self) -> EvidenceQuerySet:
        """Return the reports that have not been replaced, oldest first."""
        return self.filter(replaced_by=None).order_by("id")


class ReportNameSource(models.TextChoices):
    """The source of a report's name."""

    SENDER = "sender", "the uploader"
    REPORT = "report", "the report's content"


class Evidence(Confirmable):
    """A report about an artifact version or a release."""

    project = models.ForeignKey(Project, models.PROTECT, related_name="+")
    artifact_version = models.ForeignKey(
        ArtifactVersion, models.PROTECT, null=True, blank=True, related_name="evidence"
    )
    release = models.ForeignKey(
        Release, models.PROTECT, null=True, blank=True, related_name="evidence"
    )
    kind = models.CharField(max_length=40)
    name = models.CharField(max_length=MAX_REPORT_NAME_LENGTH, blank=True)
    """The job, suite or tool that produced the report. Only the newest report of each name counts."""
    named_by = models.CharField(max_length=6, choices=ReportNameSource, blank=True)
    """Empty for reports stored before reports had names."""
    file_name = models.CharField(max_length=255, blank=True)
    sha256 = models.CharField(max_length=64)
    size = models.PositiveBigIntegerField()
    files = models.JSONField(default=list, blank=True)
    """For a multi-file report, which is stored as a ZIP: `name`, `sha256` and `size` of each file."""
    outcome = models.CharField(max_length=12, choices=EvidenceOutcome)
    summary = models.CharField(max_length=500)
    facts = models.JSONField()
    parser_version = models.CharField(max_length=40)
    signatures = models.JSONField(
        default=list, db_default=models.Value([], models.JSONField()), blank=True
    )
    """`trust`, `identity`, `issuer` and `at` of each signer, as verified on upload."""
    is_kept = models.BooleanField(default=True, db_default=True, editable=False)
    """Whether the file is stored. For reports that may contain secrets, only facts and SHA-256 are."""
    valid_until = models.DateTimeField(null=True, blank=True)
    added_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    added_at = models.DateTimeField(auto_now_add=True)
    replaced_by = models.ForeignKey(
        "self", models.PROTECT, null=True, blank=True, editable=False, related_name="+"
    )
    """The later report that replaced this one, if any."""
    remainder = models.JSONField(null=True, editable=False)
    """If part of the report was rerun later: `outcome`, `facts` and `summary` of the rest."""
    spans_labels = models.BooleanField(default=True, db_default=False, editable=False)
    """False for reports stored while each label had its own reports; see ``group_by_version``."""
    is_monitoring = models.BooleanField(null=True, editable=False)
    """See ``releases.evidence.monitoring``. Null until a report of an earlier version is classified."""
    reclassified_at = models.DateTimeField(null=True, editable=False)
    """When a report that gates and comparisons could read was found to be a monitoring report."""
    pruned_at = models.DateTimeField(null=True, editable=False)
    """When the retention policy deleted the file."""

    also: Sequence[Evidence] = ()
    """The reports of other kinds that an upload read from the same file. Not stored."""

    objects = EvidenceQuerySet.as_manager()

    class Meta:
        ordering = ["-id"]
        verbose_name_plural = "evidence"
        constraints = [
            models.CheckConstraint(
                condition=models.Q(artifact_version=None) ^ models.Q(release=None),
                name="evidence_about_a_version_or_a_release",
            ),
        ]
        indexes = [
            models.Index(
                fields=["artifact_version", "kind"],
                condition=models.Q(replaced_by=None),
                name="evidence_that_counts",
            ),
            models.Index(
                fields=["artifact_version"], condition=UNCLASSIFIED, name="evidence_unclassified"
            ),
            GinIndex(
                fields=["facts"],
                opclasses=["jsonb_path_ops"],
                condition=models.Q(kind__in=DATA_KINDS),
                name="evidence_by_its_data",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.kind} of {self.artifact_version or self.release}"

    def get_absolute_url(self) -> str:
        if self.release is None:
            page = reverse("releases:artifact-version", args=[self.artifact_version_id])
        else:
            page = reverse(
                "releases:release", args=[self.release.project.slug, self.release.version]
            )
        return f"{page}#evidence-{self.pk}"

    @property
    def is_manual(self) -> bool:
        """Whether a person uploaded it, directly or with an unconfirmed credential."""
        return self.added_by.is_person or not self.is_confirmed

    @cached_property
    def path(self) -> str:
        """The first file's path on the client, if it sent one."""
        return self.run.path if hasattr(self, "run") else ""

    @cached_property
    def paths(self) -> tuple[str, ...]:
        """The path of each file. By default, they are in the directory of the first."""
        directory = posixpath.dirname(self.path.replace("\\", "/"))
        others = (
            file.get("path") or posixpath.join(directory, file["name"]) for file in self.files[1:]
        )
        return (self.path, *others)

    @property
    def about(self) -> ArtifactVersion | Release:
        """The artifact version or release that the report describes."""
        subject = self.artifact_version or self.release
        if subject is None:
            # Prevented by a database constraint.
            raise ValueError("Evidence must belong to an artifact version or a release.")
        return subject

    @property
    def audit_stream(self) -> str:
        """Evidence events belong to the stream of the artifact version or release."""
        return self.about.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        """Identifies the evidence in audit events, including the hash of the file."""
        return {
            "type": "evidence",
            "id": self.pk,
            "label": f"{self.kind} report of {self.about.audit_object['label']}",
            "digest": f"sha256:{self.sha256}",
        }

    @property
    def audit_project(self) -> str:
        return self.project.slug


class ReportRun(models.Model):
    """The cases that a current report ran, in a kind-specific format; used to match later reruns."""

    evidence = models.OneToOneField(Evidence, models.CASCADE, primary_key=True, related_name="run")
    ran = models.BinaryField()
    tools = ArrayField(models.BigIntegerField(), null=True)
    """Hashes of ``Parsed.tools``; null until they are read from a report that was stored without them."""
    subjects = ArrayField(models.BigIntegerField(), default=list, db_default=models.Value([], _IDS))
    """Hashes of ``Parsed.subjects``."""
    stable_subjects = ArrayField(models.BigIntegerField(), null=True)
    """The same without the build's label and commit; null if the subjects contain neither."""
    platform = ArrayField(models.TextField(), null=True)
    """``Parsed.platform``; null until it is read from a report that was stored without it."""
    path = models.CharField(max_length=MAX_PATH_LENGTH, blank=True, default="", db_default="")
    """The file's path on the uploader's machine."""
    run_number = models.BigIntegerField(null=True, blank=True)
    """The number of the CI run, if the client sent it. Paths are compared without it."""

    def __str__(self) -> str:
        return f"run of report {self.evidence_id}"
