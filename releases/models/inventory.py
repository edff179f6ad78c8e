"""The inventory index: the packages and vulnerabilities that current reports list.

All rows are derived from evidence by ``releases.evidence.indexing``. ``Package`` and ``Vulnerability`` are
shared by all projects, and their IDs are hashes of their content. Read them through ``visible_to``.
"""

from typing import TYPE_CHECKING, Final

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models
from django.db.models.lookups import IsNull

from catalog.models.project import in_visible_project
from catalog.models.visibility import can_view_all_projects
from releases.models.evidence import Evidence

if TYPE_CHECKING:
    from catalog.models import User

INDEXED_KINDS: Final = ("sbom", "vulnerabilities", "sarif")
INDEX_FORMAT: Final = 4
"""Increase it when indexing reads more from a report. The backfill then indexes all reports again."""


def _is_listed(entries: type[ReportEntry], field: str, user: "User") -> IsNull:
    rows = entries._default_manager.filter(
        **{field: models.OuterRef("pk")}, evidence__replaced_by=None
    )
    if not can_view_all_projects(user):
        rows = rows.filter(in_visible_project(user, "evidence__project"))
    # PostgreSQL would turn EXISTS into a join over all entries. This is one index lookup per row.
    return IsNull(models.Subquery(rows.values("evidence")[:1]), False)  # noqa: FBT003 -- the lookup's value


class PackageQuerySet(models.QuerySet["Package"]):
    def visible_to(self, user: "User") -> PackageQuerySet:
        """Return the packages that a current report in one of the user's projects lists."""
        return self.filter(_is_listed(ReportComponent, "package", user))

    def containing(self, text: str) -> PackageQuerySet:
        """Return the packages whose name contains the text, ignoring case and separator style."""
        return self.filter(key__contains=Package.build_key(text))


class Package(models.Model):
    """A package name in an ecosystem."""

    id = models.BigIntegerField(primary_key=True)
    ecosystem = models.TextField(blank=True)
    """The package URL type, such as ``maven``. Empty if the report does not state it."""
    name = models.TextField()
    key = models.TextField()
    """The name in the form that searches compare."""

    objects = PackageQuerySet.as_manager()

    class Meta:
        indexes = [GinIndex(fields=["key"], opclasses=["gin_trgm_ops"], name="packages_by_key")]

    def __str__(self) -> str:
        return self.name

    @classmethod
    def build_short_key(cls, name: str) -> str:
        """Return the key without the namespace, which some tools omit."""
        return cls.build_key(name).rpartition("/")[2]

    @staticmethod
    def build_key(name: str) -> str:
        """Normalize a name. Tools disagree on case, on ``-``, ``_`` and ``.``, and on ``:`` and ``/``."""
        return name.lower().replace("_", "-").replace(".", "-").replace(":", "/")


class VulnerabilityQuerySet(models.QuerySet["Vulnerability"]):
    def visible_to(self, user: "User") -> VulnerabilityQuerySet:
        """Return the vulnerabilities that a current report in one of the user's projects lists."""
        return self.filter(_is_listed(ReportFinding, "vulnerability", user))

    def containing(self, text: str) -> VulnerabilityQuerySet:
        """Return the vulnerabilities whose name contains the text or that have it as an alias."""
        upper = text.upper()
        return self.filter(models.Q(name__contains=upper) | models.Q(identifiers__contains=[upper]))


class Vulnerability(models.Model):
    """A vulnerability as one scanner identifies it. Several rows can have the same name."""

    id = models.BigIntegerField(primary_key=True)
    name = models.TextField()
    """Its CVE ID if it has exactly one, otherwise the scanner's ID. Uppercase."""
    reported_id = models.TextField()
    """The scanner's ID, as written."""
    identifiers = ArrayField(models.TextField())
    """The scanner's ID and all aliases. Uppercase."""

    objects = VulnerabilityQuerySet.as_manager()

    class Meta:
        verbose_name_plural = "vulnerabilities"
        indexes = [
            GinIndex(fields=["identifiers"], name="vulnerabilities_by_identifier"),
            GinIndex(fields=["name"], opclasses=["gin_trgm_ops"], name="vulnerabilities_by_name"),
        ]

    def __str__(self) -> str:
        return self.name


class IndexedReport(models.Model):
    """Marks a report as indexed. Written in the same transaction as its entries."""

    evidence = models.OneToOneField(Evidence, models.CASCADE, primary_key=True, related_name="+")
    is_complete = models.BooleanField()
    """False if the file was no longer readable and the stored facts list only part of it."""
    format = models.PositiveSmallIntegerField(db_default=1)
    """The ``INDEX_FORMAT`` of its entries. Gatehouse 0.3 does not set it."""

    def __str__(self) -> str:
        return f"index of report {self.evidence_id}"


class ReportEntry(models.Model):
    """A package version in a report.

    Foreign key constraints are omitted, because each insert would lock the shared package row.
    """

    evidence = models.ForeignKey(Evidence, models.DO_NOTHING, related_name="+", db_constraint=False)
    package = models.ForeignKey(
        Package, models.DO_NOTHING, related_name="+", db_constraint=False, db_index=False
    )
    version = models.TextField(blank=True)

    class Meta:
        abstract = True


class ReportComponent(ReportEntry):
    """A package version that an SBOM lists or in which a scan found a vulnerability.

    The source package and other names of an installed package have rows of their own, which refer to it.
    """

    distribution = models.TextField(blank=True, db_default="")
    """Such as ``debian-12``, for the packages of an operating system."""
    installed_package = models.ForeignKey(
        Package, models.DO_NOTHING, null=True, related_name="+", db_constraint=False, db_index=False
    )
    """Null if this row is the installed package."""
    installed_version = models.TextField(blank=True, db_default="")
    is_canonical = models.BooleanField(db_default=False)
    """Whether advisories list the installed package under this row's name and version."""

    class Meta:
        indexes = [
            models.Index(
                fields=["package", "evidence"], include=["version"], name="components_by_package"
            )
        ]


class ReportFinding(ReportEntry):
    """A vulnerability that a report found in a package version."""

    vulnerability = models.ForeignKey(
        Vulnerability, models.DO_NOTHING, related_name="+", db_constraint=False, db_index=False
    )
    severity = models.CharField(max_length=10)
    reported_name = models.TextField(blank=True)
    """The package name as the scanner wrote it, which is how waivers refer to it."""
    purl = models.TextField(blank=True)
    fixed_in = models.TextField(blank=True)
    is_exploited = models.BooleanField()
    is_ignored = models.BooleanField()
    """Whether the scanner's own rules suppress the finding."""

    class Meta:
        indexes = [
            models.Index(fields=["vulnerability", "evidence"], name="findings_by_vulnerability")
        ]
