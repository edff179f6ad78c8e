"""Read the advisory feeds' matches for the components of reports."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Final, NamedTuple

from common.db.arrays import format_ids
from common.db.raw_sql import fetch_rows
from deployments.advisories.dotnet import normalize_nuget_name
from deployments.advisories.ecosystems import normalize_npm_name
from deployments.advisories.models import MATCHES_COMPONENT_SQL
from deployments.advisories.states import MatchStatus
from deployments.inventory.running import RunningArtifact
from releases.evidence.package_identity import parse_package_url
from releases.models import Package

INSTALLED_PACKAGE_SQL: Final = "coalesce(c.installed_package_id, c.package_id)"
INSTALLED_VERSION_SQL: Final = (
    "CASE WHEN c.installed_package_id IS NULL THEN c.version ELSE c.installed_version END"
)
_MATCHES_SQL: Final = f"""
SELECT c.evidence_id, installed.id, installed.name, {INSTALLED_VERSION_SQL}, source.ecosystem,
    source.name, m.name, m.identifiers, m.status, m.reason, m.severity, m.fixed_in,
    m.needs_subscription, m.advisory, m.is_exploited, m.is_malware, m.may_alert, m.matched_at
FROM releases_reportcomponent c JOIN advisories_match m ON {MATCHES_COMPONENT_SQL}
JOIN releases_package source ON source.id = m.package_id
JOIN releases_package installed ON installed.id = {INSTALLED_PACKAGE_SQL}
WHERE c.evidence_id = ANY (%(reports)s::bigint[])
"""  # noqa: S608 -- composed of constants


class FeedMatch(NamedTuple):
    """A ``Match`` for an installed package in a report."""

    report_id: int
    package_id: int
    package: str
    version: str
    ecosystem: str
    source_package: str
    """The package that the advisory names. Several installed packages can be built from it."""
    name: str
    identifiers: list[str]
    status: str
    reason: str
    severity: str
    fixed_in: str
    needs_subscription: bool
    advisory: str
    is_exploited: bool
    is_malware: bool
    may_alert: bool
    matched_at: datetime

    @property
    def is_affected(self) -> bool:
        return self.status == MatchStatus.AFFECTED

    @property
    def is_urgent(self) -> bool:
        """Whether it opens a finding in production."""
        has_critical_fix = self.severity == "critical" and bool(self.fixed_in)
        return self.may_alert and (self.is_exploited or self.is_malware or has_critical_fix)

    @property
    def package_key(self) -> str:
        """Identifies the source package in any build, whichever tool wrote the SBOM."""
        return build_package_key(self.ecosystem, self.source_package)

    def has_package_url(self, text: str) -> bool:
        """Return whether the URL names the installed package. The index stores no qualifiers."""
        if (url := parse_package_url(text)) is None:
            return False
        ecosystem, name, version = url.package
        own = build_package_key(self.ecosystem, self.package)
        return build_package_key(ecosystem, name) == own and version in {"", self.version}


def load_matches(
    running: Iterable[RunningArtifact],
    *,
    packages: Collection[int] | None = None,
    identifiers: Sequence[str] = (),
) -> Mapping[int, Sequence[FeedMatch]]:
    """Return the matches of any status by report. Runs at most one query.

    Args:
        packages: only those of these installed packages.
        identifiers: only those that have one of these IDs.
    """
    reports = [report.id for item in running for report in item.reports]
    if not reports:
        return {}
    sql = _MATCHES_SQL
    if packages is not None:
        sql += f" AND {INSTALLED_PACKAGE_SQL} = ANY (%(packages)s::bigint[])"
    if identifiers:
        sql += " AND m.identifiers && %(identifiers)s::text[]"
    parameters = {
        "reports": format_ids(reports),
        "packages": format_ids(packages or ()),
        "identifiers": list(identifiers),
    }
    matches = defaultdict(list)
    for row in sorted(fetch_rows(sql, parameters, binary=True)):
        matches[row[0]].append(FeedMatch._make(row))
    return matches


def build_package_key(ecosystem: str, name: str) -> str:
    """Return a key that identifies the package whichever tool wrote the SBOM."""
    if ecosystem == "npm":
        name = normalize_npm_name(name)
    if ecosystem == "nuget":
        name = normalize_nuget_name(name)
    if ecosystem == "pypi":
        name = Package.build_key(name)
    return f"{ecosystem}/{name.lower() if ecosystem == 'golang' else name}"
