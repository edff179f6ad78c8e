"""The running artifacts, as stored by ``deployments.inventory.table``.

Foreign key constraints are omitted, because a refresh would lock the rows that actions write.
"""

from django.contrib.postgres.fields import ArrayField
from django.db import models

from catalog.models import Environment, Project


class EnvironmentSummary(models.Model):
    """An environment's exposure and health. Without this row, nothing is known about it."""

    environment = models.OneToOneField(
        Environment,
        models.DO_NOTHING,
        primary_key=True,
        related_name="summary",
        db_constraint=False,
    )
    project = models.ForeignKey(Project, models.DO_NOTHING, related_name="+", db_constraint=False)
    critical = ArrayField(models.TextField())
    """The IDs of the critical vulnerabilities that are neither suppressed nor waived."""
    has_gaps = models.BooleanField()
    """Whether an artifact has drifted, or may have vulnerabilities that are not known."""
    has_problem = models.BooleanField()
    """Whether its health is ``problem``."""
    valid_until = models.DateTimeField(null=True)
    """When the next report, waiver, risk acceptance or advisory feed expires."""
    has_outdated_findings = models.BooleanField(db_default=False)
    """Whether a finding about a vulnerability has to be opened, updated or resolved."""
    index_format = models.PositiveSmallIntegerField()

    def __str__(self) -> str:
        return f"summary of environment {self.pk}"


class InventoryRow(models.Model):
    """A row about an environment that is in use."""

    environment = models.ForeignKey(
        Environment, models.DO_NOTHING, related_name="+", db_constraint=False, db_index=False
    )
    project = models.ForeignKey(Project, models.DO_NOTHING, related_name="+", db_constraint=False)
    tier = models.CharField(max_length=20)

    class Meta:
        abstract = True


class Observation(models.TextChoices):
    """What has to keep working for the last snapshot to stay true."""

    WATCHER = "watcher"
    POLLING = "polling"


class FeedCoverage(models.TextChoices):
    """How far the advisory feeds can rule out a vulnerability in an artifact."""

    OFF = "off"
    COMPLETE = "complete"
    UNCERTAIN = "uncertain"
    """Complete, except for some vulnerabilities. A search finds out whether it is one of them."""
    PARTIAL = "partial"
    """No feed covers some of its packages."""
    UNKNOWN = "unknown"
    """It has no usable SBOM, or a feed is missing or out of date."""


class InventoryEntry(InventoryRow):
    """A ``RunningArtifact``, and the kinds of search that its reports cannot answer."""

    project_slug = models.TextField()
    environment_name = models.TextField()
    environment_position = models.PositiveIntegerField()
    """These three are copied, so that a page of entries is sorted without joins."""
    position = models.PositiveIntegerField()
    artifact = models.TextField(blank=True)
    version_id = models.BigIntegerField(null=True)
    version = models.TextField(blank=True)
    digest = models.TextField(blank=True)
    deployment_id = models.BigIntegerField(null=True)
    number = models.BigIntegerField(null=True)
    release_id = models.BigIntegerField(null=True)
    arrived_at = models.DateTimeField(null=True)
    state = models.TextField(blank=True)
    doubts = models.JSONField()
    reports = models.JSONField()
    observation = models.CharField(max_length=7, choices=Observation, blank=True)
    scanned_at = models.DateTimeField(null=True)
    sbom_at = models.DateTimeField(null=True)
    has_doubts = models.BooleanField()
    is_unindexed = models.BooleanField()
    lacks_sbom = models.BooleanField()
    lacks_scan = models.BooleanField()
    lacks_cves = models.BooleanField()
    feed_coverage = models.CharField(max_length=9, choices=FeedCoverage, db_default="off")
    feed_doubts = models.JSONField(db_default=models.Value([], models.JSONField()))
    limited_releases = ArrayField(models.TextField(), db_default=[])
    """Its distribution releases whose feeds omit vulnerabilities, such as ``Alpine 3.22``."""

    class Meta:
        verbose_name_plural = "inventory entries"

    def __str__(self) -> str:
        return f"{self.artifact} {self.version}"


class RunningReport(InventoryRow):
    """A current report of an entry, through which a search finds the entry."""

    entry = models.ForeignKey(
        InventoryEntry, models.DO_NOTHING, related_name="+", db_constraint=False
    )
    evidence_id = models.BigIntegerField(db_index=True)

    def __str__(self) -> str:
        return f"report {self.evidence_id} of entry {self.entry_id}"


class EnvironmentVulnerability(InventoryRow):
    """A vulnerability that reports or advisories list for an environment's artifacts."""

    name = models.TextField()
    rank = models.PositiveSmallIntegerField()
    """The position of its highest severity in ``SEVERITY_ORDER``."""
    is_exploited = models.BooleanField()
    is_fixable = models.BooleanField()
    is_suppressed = models.BooleanField()
    """Whether VEX statements or the scanner suppress every finding."""
    first_package = models.BigIntegerField()
    last_package = models.BigIntegerField()
    """The lowest and the highest ID of the affected packages."""

    class Meta:
        verbose_name_plural = "environment vulnerabilities"

    def __str__(self) -> str:
        return self.name
