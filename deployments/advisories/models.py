"""Advisory feeds, their records, and the package versions that they affect.

Advisories are public. A match reveals that some project uses a package, so read it through
``visible_to`` or through a report that the user can see.
"""

from datetime import datetime, timedelta
from functools import cached_property
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models
from django.db.models.functions import Lower, Now
from django.db.models.lookups import IsNull
from django.utils import timezone

from catalog.models.project import in_visible_project
from catalog.models.visibility import can_view_all_projects
from deployments.advisories.states import FeedStatus, MatchReason, MatchStatus
from releases.models.inventory import INDEX_FORMAT, Package, ReportComponent

if TYPE_CHECKING:
    from catalog.models import User

DEFAULT_OSV_URL: Final = "https://storage.googleapis.com/osv-vulnerabilities/"
DEFAULT_KEV_URL: Final = (
    "https://www.cisa.gov/sites/default/files/feeds/known_exploited_vulnerabilities.json"
)
KEV_MIRROR_URL: Final = "https://raw.githubusercontent.com/cisagov/kev-data/develop/known_exploited_vulnerabilities.json"
"""CISA's own copy. Its website denies access to some hosting networks."""
MAX_URL_LENGTH: Final = 500
KEV: Final = "KEV"
"""The name of the feed of known exploited vulnerabilities."""
STALE_AFTER: Final = timedelta(hours=48)
UNCHANGED_LIMIT: Final = timedelta(days=30)
"""A feed that does not change for this long comes from a mirror that is no longer updated."""
MATCH_FORMAT: Final = INDEX_FORMAT + 1
"""Increase it when keys or gaps change, so that all reports are read again."""

MATCHES_COMPONENT_SQL: Final = (
    "c.is_canonical AND m.package_id = c.package_id AND m.version = c.version "
    "AND m.distribution = c.distribution"
)
"""Joins ``advisories_match m`` and ``releases_reportcomponent c``. Both directions have an index."""


class FeedSettings(models.Model):
    """The installation's only row. Its lease allows one process to write advisories and matches."""

    id = models.PositiveSmallIntegerField(primary_key=True, default=1)
    enabled = models.BooleanField(default=False)
    osv_url = models.CharField(max_length=MAX_URL_LENGTH, default=DEFAULT_OSV_URL)
    kev_url = models.CharField(max_length=MAX_URL_LENGTH, default=DEFAULT_KEV_URL)
    requested_at = models.DateTimeField(null=True)
    """When an administrator asked for a synchronization that has not started yet."""
    accepts_removals = models.BooleanField(default=False)
    """Whether the requested synchronization may remove any number of records."""
    synced_at = models.DateTimeField(null=True)
    """When a synchronization last ended with every feed current."""
    lease_holder = models.TextField(blank=True)
    lease_until = models.DateTimeField(null=True)

    class Meta:
        verbose_name_plural = "feed settings"

    def __str__(self) -> str:
        return "advisory feeds"

    @property
    def audit_stream(self) -> str:
        return "advisory-feeds/1"

    @property
    def audit_object(self) -> dict[str, str | int]:
        return {"type": "advisory-feeds", "id": 1, "label": str(self)}

    @property
    def audit_project(self) -> None:
        return None

    @cached_property
    def feeds(self) -> list[Feed]:
        """The feeds in use."""
        return (
            list(Feed.objects.filter(is_used=True).order_by(Lower("name"))) if self.enabled else []
        )

    @property
    def is_syncing(self) -> bool:
        """Whether a synchronization is running or about to start."""
        now = timezone.now()
        is_running = (self.lease_until or now) > now
        return (
            is_running or bool(self.requested_at) or any(feed.due_at <= now for feed in self.feeds)
        )

    @property
    def is_kev_unknown(self) -> bool:
        """Whether a vulnerability may be known exploited although no match shows it."""
        current = {feed.name for feed in self.feeds if feed.status == FeedStatus.CURRENT}
        return not self.enabled or KEV not in current

    @classmethod
    def load(cls) -> FeedSettings:
        """Return the stored settings, or the defaults."""
        return cls.objects.first() or cls()


class Feed(models.Model):
    """The archive of one OSV ecosystem, or the KEV catalog."""

    name = models.TextField(primary_key=True)
    is_used = models.BooleanField(default=True)
    due_at = models.DateTimeField(default=timezone.now)
    synced_at = models.DateTimeField(null=True)
    """When it was last downloaded and matched completely."""
    changed_at = models.DateTimeField(null=True)
    """When a download last differed from the stored records."""
    is_partial = models.BooleanField(default=False)
    """Whether an import has stored only some of its batches."""
    error = models.TextField(blank=True)
    failures = models.PositiveIntegerField(default=0)
    """The number of attempts since the last successful one."""
    records = models.PositiveIntegerField(default=0)
    skipped = models.PositiveIntegerField(default=0)
    """The number of unreadable records."""
    missing = models.PositiveIntegerField(default=0)
    """The number of records that the last download lacked, if that made it fail."""
    releases = ArrayField(models.TextField(), default=list)
    """The releases that a distribution's feed covers."""

    def __str__(self) -> str:
        return self.name

    @property
    def fresh_until(self) -> datetime | None:
        """When it becomes stale without another synchronization."""
        if self.synced_at is None:
            return None
        return min(
            self.synced_at + STALE_AFTER, (self.changed_at or self.synced_at) + UNCHANGED_LIMIT
        )

    @property
    def status(self) -> FeedStatus:
        """Its status at this moment."""
        if self.error:
            return FeedStatus.FAILED
        if self.fresh_until is None or self.is_partial:
            return FeedStatus.PENDING
        return FeedStatus.CURRENT if self.fresh_until > timezone.now() else FeedStatus.STALE


class Advisory(models.Model):
    """An OSV record in one feed."""

    id = models.BigIntegerField(primary_key=True)
    """A hash of the feed and the file name."""
    feed = models.TextField(db_index=True)
    checksum = models.BigIntegerField()
    name = models.TextField()
    """The record's ID, as written."""
    identifiers = ArrayField(models.TextField())
    """Its ID, its aliases and the CVEs that it fixes. Uppercase."""
    summary = models.TextField(blank=True)
    severity = models.CharField(max_length=10, blank=True)
    releases = ArrayField(models.TextField())
    """The distribution releases that it shows to be covered."""
    system_packages = ArrayField(models.TextField(), db_default=[])
    """The names that a distribution's record lists, in any release."""
    is_withdrawn = models.BooleanField()
    is_missing = models.BooleanField(db_default=False)
    """Whether it left its feed. Its last version stays, and makes its matches unknown."""

    class Meta:
        verbose_name_plural = "advisories"
        indexes = [
            GinIndex(fields=["identifiers"], fastupdate=False, name="advisories_by_identifier")
        ]

    def __str__(self) -> str:
        return self.name


class AffectedPackage(models.Model):
    """What an advisory says about one package in one release."""

    advisory = models.ForeignKey(Advisory, models.DO_NOTHING, related_name="+", db_constraint=False)
    key = models.BigIntegerField(db_index=True)
    """A hash of the feed, the release and the normalized name."""
    entries = models.JSONField()

    def __str__(self) -> str:
        return f"package {self.key} of advisory {self.advisory_id}"


class ExploitedVulnerability(models.Model):
    """An entry of the KEV catalog."""

    cve = models.TextField(primary_key=True)

    class Meta:
        verbose_name_plural = "exploited vulnerabilities"

    def __str__(self) -> str:
        return self.cve


class PackageVersionRow(models.Model):
    """The columns that identify the same component in any number of reports."""

    package = models.ForeignKey(
        Package, models.DO_NOTHING, related_name="+", db_constraint=False, db_index=False
    )
    version = models.TextField(blank=True)
    distribution = models.TextField(blank=True)

    class Meta:
        abstract = True


class TrackedVersion(PackageVersionRow):
    """A distinct package version, which is matched again when its advisories change."""

    id = models.BigIntegerField(primary_key=True)
    """A hash of the package, version and distribution."""
    key = models.BigIntegerField(db_index=True)
    """See ``AffectedPackage.key``."""
    is_pending = models.BooleanField()

    class Meta:
        indexes = [
            models.Index(
                fields=["key"], condition=models.Q(is_pending=True), name="pending_versions"
            )
        ]

    def __str__(self) -> str:
        return f"version {self.version} of package {self.package_id}"


class MatchQuerySet(models.QuerySet["Match"]):
    def current(self) -> MatchQuerySet:
        """Return the affected and the unknown matches."""
        return self.exclude(status=MatchStatus.CLOSED)

    def visible_to(self, user: "User") -> MatchQuerySet:
        """Return the matches of the components that a current report in the user's projects lists."""
        rows = ReportComponent.objects.filter(
            **{name: models.OuterRef(name) for name in ("package", "version", "distribution")},
            is_canonical=True,
            evidence__replaced_by=None,
        )
        if not can_view_all_projects(user):
            rows = rows.filter(in_visible_project(user, "evidence__project"))
        return self.filter(IsNull(models.Subquery(rows.values("evidence")[:1]), False))  # noqa: FBT003 -- the lookup's value


class Match(PackageVersionRow):
    """A vulnerability in a package version, merged from all advisories about it."""

    tracked = models.ForeignKey(
        TrackedVersion,
        models.DO_NOTHING,
        related_name="matches",
        db_constraint=False,
        db_index=False,
    )
    name = models.TextField()
    """The CVE ID if there is one, otherwise an advisory's ID. Uppercase."""
    identifiers = ArrayField(models.TextField())
    """The name, and the IDs and aliases of the advisories, without other CVEs. Uppercase."""
    status = models.CharField(max_length=10, choices=MatchStatus)
    reason = models.CharField(max_length=20, choices=MatchReason, blank=True)
    severity = models.CharField(max_length=10)
    """``critical``, ``high``, ``medium``, ``low`` or ``unknown``."""
    fixed_in = models.TextField(blank=True)
    needs_subscription = models.BooleanField(default=False)
    """Whether the fix is only in Ubuntu Pro."""
    advisory = models.TextField()
    """The ID of the source advisory, as written."""
    summary = models.TextField(blank=True)
    is_exploited = models.BooleanField(default=False)
    is_malware = models.BooleanField(default=False)
    may_alert = models.BooleanField(default=True)
    """False for kernel headers, and for unimportant or informational advisories."""
    matched_at = models.DateTimeField(db_default=Now())

    objects = MatchQuerySet.as_manager()

    class Meta:
        verbose_name_plural = "matches"
        constraints = [
            models.UniqueConstraint(fields=["tracked", "name"], name="one_match_per_vulnerability")
        ]
        indexes = [
            models.Index(fields=["package", "version"], name="matches_by_version"),
            GinIndex(fields=["identifiers"], fastupdate=False, name="matches_by_identifier"),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def url(self) -> str:
        """The page of the source advisory."""
        return get_advisory_url(self.advisory)


def get_advisory_url(advisory: str) -> str:
    """Return the public page of an OSV record."""
    return f"https://osv.dev/vulnerability/{quote(advisory, safe=':')}"


class MatchedReport(models.Model):
    """Marks a report whose components are all tracked."""

    evidence_id = models.BigIntegerField(primary_key=True)
    index_format = models.PositiveSmallIntegerField()
    """The ``MATCH_FORMAT`` in which it was read."""
    scopes = models.JSONField()
    """The ``[feed, release]`` pairs that its packages need."""
    gaps = models.JSONField()
    """The ``[code, subject]`` pairs of the gaps that no download can close."""
    unreadable_names = models.JSONField(db_default=models.Value([], models.JSONField()))
    """The ``[feed, name]`` pairs of the packages that no advisory can list."""

    def __str__(self) -> str:
        return f"matches of report {self.evidence_id}"
