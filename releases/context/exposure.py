"""The severe vulnerabilities of a change request's content, and what the deployed content has too."""

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime
from itertools import chain
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from django.db.models import Exists, OuterRef, Q, QuerySet

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from common.hooks import Hook
from releases.context.fact import FactGroup, fact
from releases.models import ChangeRequest, Evidence
from releases.models.evidence import is_about_content
from releases.models.inventory import Package
from releases.reasons import ApprovalNeed, Blocker
from releases.reasons.findings import RiskFinding

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class KnownVulnerability(NamedTuple):
    """A vulnerability in a package of a requested version, from a scan or an advisory feed.

    Attributes:
        name: its CVE ID, if it has one.
        package_key: identifies the package in the reports of any tool.
        levels: all of ``high``, ``critical``, ``known_exploited`` and ``malware`` that it reaches.
        new_levels: those that it does not reach in the deployed version.
        has_exception: whether an independent VEX statement, waiver or acceptance covers it.
    """

    version: ArtifactVersion
    report_id: int
    name: str
    reported_id: str
    package: str
    package_key: str
    package_version: str
    fixed_in: str
    levels: frozenset[str]
    new_levels: frozenset[str]
    is_from_feed: bool
    has_exception: bool
    since: datetime

    def identify(self, level: str) -> RiskFinding:
        return identify_vulnerability(self.name, self.package, level, self.since)


def identify_vulnerability(name: str, package: str, level: str, since: datetime) -> RiskFinding:
    """Each level is a finding, so that a higher rating is a new risk, and a lower one is not."""
    key = Package.build_short_key(package)
    return RiskFinding.of(name, key, level, label=f"{name} in {package}", since=since)


class FeedGaps(NamedTuple):
    """What the advisory feeds cannot show about the SBOMs of a request.

    Attributes:
        missing: the feeds that they need, and that were never downloaded.
        ended_releases: their distribution releases that are past the end of life.
        lacks_kev: whether the catalog of known exploited vulnerabilities is not current.
    """

    missing: Sequence[str] = ()
    ended_releases: Sequence[str] = ()
    lacks_kev: bool = False


class VulnerabilityFinder(Protocol):
    """The inventory's view of a request's content."""

    def uses_feeds(self) -> bool: ...

    def find_feed_gaps(self, context: "ChangeContext") -> FeedGaps: ...

    def find(self, context: "ChangeContext") -> list[KnownVulnerability]: ...


RELEASE_VULNERABILITIES: Final = Hook[VulnerabilityFinder]("release vulnerabilities")


UNDECIDED_HOLDS: Final = (
    Blocker.GATE_FAILED,
    ApprovalNeed.UNACCEPTED_RISK,
    ApprovalNeed.SERIOUS_RISK,
)
"""The reasons to wait that concern the content. A freeze, for example, can start after the deployment."""


class _Origin(NamedTuple):
    release_id: int
    ignored_hold: bool


class ExposureFacts(FactGroup):
    """``ChangeContext.exposure``. Without a scan, an SBOM or a failed report, no rule runs a query."""

    @fact
    def vulnerabilities(self) -> list[KnownVulnerability]:
        change = self._change
        if not (change.reports.has_inventory or change.reports.may_inherit_sboms):
            return []
        return RELEASE_VULNERABILITIES.load().find(change)

    @fact
    def uses_feeds(self) -> bool:
        return RELEASE_VULNERABILITIES.load().uses_feeds()

    @fact
    def feed_gaps(self) -> FeedGaps:
        if not (self._change.reports.count("sbom") and self.uses_feeds):
            return FeedGaps()
        return RELEASE_VULNERABILITIES.load().find_feed_gaps(self._change)

    @fact
    def replaced_sboms(self) -> list[Evidence]:
        """The SBOMs from CI about changed content in whose place there is a manual one."""
        change = self._change
        count = change.reports.count("sbom")
        inherited = [] if count else list(chain(*change.past.other_builds.values()))
        if not ((count > 1 or inherited) and self.uses_feeds):
            return []
        ids = [row.pk for row in (*change.changed, *inherited)]
        about = Q(is_about_content(ids)) | Q(release=change.release.pk)
        rows = Evidence.objects.filter(about, kind="sbom").select_related(
            "artifact_version", "replaced_by"
        )
        by_id = {row.pk: row for row in rows}
        manual = change.people.get_uploaders(by_id.values())
        return [
            row
            for pk, row in sorted(by_id.items())
            if pk not in manual
            and row.replaced_by_id in manual
            and _get_current(row, by_id).pk in manual
        ]

    @fact
    def deployed_release_ids(self) -> dict[int, int]:
        """Artifact ID → the release that deployed it."""
        return {artifact: row.release_id for artifact, row in self._origins.items()}

    @fact
    def uncleared_artifact_ids(self) -> set[int]:
        """The artifacts that were deployed manually despite a failed gate or an unaccepted risk.

        Their findings were not accepted, so they are new in a later build. A rollback is still compared
        with the deployed versions, so that recovery is not delayed.
        """
        if self._change.restored:
            return set()
        return {artifact for artifact, row in self._origins.items() if row.ignored_hold}

    @fact
    def _origins(self) -> dict[int, _Origin]:
        """Artifact ID → how it was deployed."""
        numbers = {
            row.version.artifact_id: row.number for row in self._change.deployed if row.is_certain
        }
        origins = _load_origins(numbers.values())
        return {artifact: origins[number] for artifact, number in numbers.items()}

    @fact
    def deployed_reports(self) -> list[Evidence]:
        """The reports that show what already runs. A claim by someone involved does not."""
        return [
            row
            for row in self._deployed_reports
            if row not in self.claims_about_deployed and not self._is_about_uncleared(row)
        ]

    def _is_about_uncleared(self, report: Evidence) -> bool:
        if version := report.artifact_version:
            return version.artifact_id in self.uncleared_artifact_ids
        releases = {self.deployed_release_ids[pk] for pk in self.uncleared_artifact_ids}
        return report.release_id in releases

    @fact
    def claims_about_deployed(self) -> set[Evidence]:
        """The reports that someone involved uploaded about the deployed content, after its deployment."""
        times = {
            row.version.artifact_id: row.since
            for row in self._change.deployed
            if row.is_certain and row.since
        }
        first = min(times.values(), default=self._change.at)
        later = [
            row
            for row in self._deployed_reports
            if row.added_at
            > times.get(row.artifact_version.artifact_id if row.artifact_version else 0, first)
        ]
        return self.select_from_involved(later)

    def select_from_involved(self, reports: Collection[Evidence]) -> set[Evidence]:
        """Return those that a person who is involved in the change uploaded."""
        people = self._change.people
        if not (uploaders := people.get_uploaders(reports)):
            return set()
        involvement = people.involvement
        return {
            row
            for row in reports
            if any(involvement.reason(pk, row.added_at) for pk in uploaders.get(row.pk, ()))
        }

    @fact
    def _deployed_reports(self) -> list[Evidence]:
        versions = [row.version.pk for row in self._change.deployed if row.is_certain]
        return _load_reports(versions, list(self.deployed_release_ids.values())) if versions else []


def _load_origins(numbers: Iterable[int]) -> dict[int, _Origin]:
    held = ChangeRequest.objects.filter(
        pk=OuterRef("pk"), deployments__steps__record__holds__has_any_keys=UNDECIDED_HOLDS
    )
    rows = ChangeRequest.objects.filter(pk__in=numbers).values_list("pk", "release", Exists(held))
    return {number: _Origin(release_id, ignored_hold) for number, release_id, ignored_hold in rows}


def _get_current(report: Evidence, by_id: dict[int, Evidence]) -> Evidence:
    while successor := by_id.get(report.replaced_by_id or 0):
        report = successor
    return report


@compiled_query("artifact_version")
def _load_reports(versions: list[int], releases: list[int]) -> QuerySet[Evidence]:
    about = Q(is_about_content(versions)) | Q(release__in=releases)
    return Evidence.objects.without_monitoring().current().filter(about)
