"""Find a package or vulnerability in the index rows of the reports of running artifacts."""

import re
from collections.abc import Iterable, Sequence
from functools import reduce
from operator import or_
from typing import Any, Final, NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg
from django.contrib.postgres.search import TrigramWordSimilarity
from django.db import connection
from django.db.models import (
    BooleanField,
    Exists,
    ExpressionWrapper,
    F,
    Max,
    OuterRef,
    Q,
    QuerySet,
    Value,
)
from django.db.models.functions import Greatest, Length

from catalog.errors import InvalidInput
from catalog.models import User
from common.db.arrays import is_in
from common.db.raw_sql import fetch_rows
from deployments.advisories.models import MATCHES_COMPONENT_SQL
from deployments.inventory.feed_matches import INSTALLED_PACKAGE_SQL, INSTALLED_VERSION_SQL
from deployments.inventory.query import PackageQuery
from deployments.inventory.scope import InventoryScope
from releases.models import Package, ReportComponent, ReportFinding, Vulnerability

MAX_PACKAGE_VERSIONS: Final = 2000
MAX_SIMILAR_PACKAGES: Final = 5
MIN_SIMILARITY: Final = "0.4"

# Returns no row if the feeds are off.
_ADVISORIES_SQL: Final = """
SELECT (
    SELECT coalesce(json_agg(json_build_array(name, identifiers, is_missing)), '[]')
    FROM advisories_advisory WHERE identifiers && %s::text[]
) FROM advisories_feedsettings WHERE enabled
"""
_FEED_MATCHES_SQL: Final = f"""
SELECT p.id, p.ecosystem, p.name, found.version, reports, distribution, source.name, source_version,
    status = 'unknown', reason
FROM (
    SELECT {INSTALLED_PACKAGE_SQL}, {INSTALLED_VERSION_SQL}, m.package_id, m.version, m.distribution,
        m.status, m.reason, array_agg(c.evidence_id)
    FROM advisories_match m JOIN releases_reportcomponent c ON {MATCHES_COMPONENT_SQL}
    WHERE m.identifiers && %s::text[] AND m.status <> 'closed' AND c.evidence_id IN ({{reports}})
    GROUP BY 1, 2, 3, 4, 5, 6, 7
) AS found (package_id, version, source_id, source_version, distribution, status, reason, reports)
JOIN releases_package p ON p.id = found.package_id JOIN releases_package source ON source.id = source_id
ORDER BY 3, 4
"""  # noqa: S608 -- composed of constants


class PackageMatch(NamedTuple):
    """An installed package version, and the reports in which it matched."""

    package_id: int
    ecosystem: str
    name: str
    version: str
    reports: list[int]
    distribution: str = ""
    matched_name: str = ""
    """The name that matched the query, which can be that of the source package."""
    matched_version: str = ""
    is_uncertain: bool = False
    """Whether the version could not be compared with the range."""
    reason: str = ""
    """The ``MatchReason`` of an advisory's uncertain match."""


class PackageMatches(NamedTuple):
    """The matches of a list of packages."""

    found: list[PackageMatch]
    other_versions: list[PackageMatch]
    """The versions outside the range, for each package without a match."""
    unlisted: list[PackageQuery]
    """The packages that no report lists in any version."""


class Aliases(NamedTuple):
    """All IDs of a vulnerability, and the ``Vulnerability`` rows that have one of them."""

    identifiers: list[str]
    rows: list[int]
    covers_advisories: bool
    """Whether the IDs also find a report that states no CVE IDs."""
    uses_feeds: bool
    without_advisory: list[str]
    """The requested IDs that no feed knows."""
    vulnerabilities: list[str]
    """Each requested ID's CVEs, by which distributions list it, or else the ID itself."""


def resolve_aliases(wanted: Sequence[str], user: User) -> Aliases:
    """Return the aliases of uppercase IDs from the feeds and the user's reports. Runs three queries.

    An advisory that bundles several CVEs does not make them aliases of each other.
    """
    stated = Vulnerability.objects.visible_to(user).filter(identifiers__overlap=list(wanted))
    identifiers = set(wanted)
    advisories = {name for name in wanted if not name.startswith("CVE-")}
    feeds = fetch_rows(_ADVISORIES_SQL, [list(wanted)])
    published = feeds[0][0] if feeds else []
    with_cve: set[str] = set()
    for reported_id, names, *_ in (*stated.values_list("reported_id", "identifiers"), *published):
        cve_count = sum(name.startswith("CVE-") for name in names)
        if cve_count <= 1 or reported_id.upper() in advisories:
            identifiers.update(names)
            with_cve.update(names if cve_count else ())
    listed = {name for _, names, is_missing in published if not is_missing for name in names}
    rows = Vulnerability.objects.filter(identifiers__overlap=list(identifiers))
    cves = sum(name.startswith("CVE-") for name in wanted)
    covers_advisories = not cves or (
        cves == 1 and any(name.startswith("GHSA-") for name in identifiers)
    )
    return Aliases(
        sorted(identifiers),
        list(rows.values_list("pk", flat=True)),
        covers_advisories,
        uses_feeds=bool(feeds),
        without_advisory=sorted(set(wanted) - listed),
        vulnerabilities=[
            *(name for name in identifiers if name.startswith("CVE-")),
            *(advisories - with_cve),
        ],
    )


def match_advisories(aliases: Aliases, scope: InventoryScope) -> list[PackageMatch]:
    """Return the package versions that are or may be affected according to the feeds. One query."""
    reports, parameters = scope.reports.values("evidence_id").query.sql_with_params()
    rows = fetch_rows(_FEED_MATCHES_SQL.format(reports=reports), [aliases.identifiers, *parameters])
    return [PackageMatch(*row) for row in rows]


def match_vulnerability(aliases: Aliases, scope: InventoryScope) -> list[PackageMatch]:
    """Return the package versions in which the reports found the vulnerability. Runs one query."""
    findings = ReportFinding.objects.filter(
        _is_running(scope), is_in("vulnerability", aliases.rows)
    )
    rows: QuerySet[ReportFinding, Any] = (
        findings.values_list("package", "package__ecosystem", "package__name", "version")
        .annotate(reports=ArrayAgg("evidence"))
        .order_by("package__name", "version")
    )
    return [PackageMatch(*row) for row in rows]


def match_packages(queries: Sequence[PackageQuery], scope: InventoryScope) -> PackageMatches:
    """Return the matching package versions, including those that cannot be compared. Runs three queries.

    Raises:
        InvalidInput: too many package versions match.
    """
    conditions = list(map(_build_condition, queries))
    packages = Package.objects.filter(reduce(or_, conditions)).values_list(
        "pk", *(ExpressionWrapper(condition, BooleanField()) for condition in conditions)
    )
    named_by = {pk: flags for pk, *flags in packages}
    rows = _load_components(named_by, scope)
    result = PackageMatches([], [], [])
    for position, query in enumerate(queries):
        named = [match for pk, match in rows if named_by[pk][position]]
        if len({(match.package_id, match.version) for match in named}) > MAX_PACKAGE_VERSIONS:
            raise InvalidInput.for_field(
                "package",
                f"“{query.name}” matches more than {MAX_PACKAGE_VERSIONS:,} package versions. "
                "Enter more of the name, or a package URL.",
            )
        found = [
            match._replace(is_uncertain=answer is None)
            for match in named
            if (answer := _is_in_range(match, query)) is not False
        ]
        result.found.extend(found)
        result.other_versions.extend([] if found else named)
        result.unlisted.extend([] if named else [query])
    return result


def find_similar_packages(queries: Sequence[PackageQuery], scope: InventoryScope) -> list[str]:
    """Return the most similar names that the reports list. Runs two queries."""
    terms = [Package.build_key(query.name).strip("*/").rpartition("/")[2] for query in queries]
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL pg_trgm.word_similarity_threshold = %s", [MIN_SIMILARITY])
    listed = ReportComponent.objects.filter(_is_running(scope), package=OuterRef("pk"))
    similar = Package.objects.filter(
        reduce(or_, (Q(key__trigram_word_similar=term) for term in terms)), Exists(listed)
    )
    similarity = Greatest(Value(0.0), *(TrigramWordSimilarity(term, "key") for term in terms))
    ranked = similar.values("name").annotate(similarity=Max(similarity))
    ranked = ranked.order_by("-similarity", Length("name"), "name")
    return [row["name"] for row in ranked[:MAX_SIMILAR_PACKAGES]]


def _is_running(scope: InventoryScope) -> Q:
    return Q(evidence__in=scope.reports.values("evidence_id"))


def _load_components(
    packages: Iterable[int], scope: InventoryScope
) -> list[tuple[int, PackageMatch]]:
    """Return the installed packages that have one of the names, each with the ID of that name."""
    components = ReportComponent.objects.filter(_is_running(scope), is_in("package", packages))
    rows = (
        components.values_list(
            "package", "version", "distribution", "installed_package", "installed_version"
        )
        .annotate(reports=ArrayAgg("evidence"))
        .order_by(F("installed_package").asc(nulls_first=True))
    )
    named = Package.objects.filter(is_in("pk", (pk for row in rows for pk in (row[0], row[3]))))
    names = {pk: rest for pk, *rest in named.values_list("pk", "ecosystem", "name")}
    matches = []
    for pk, version, distribution, installed, installed_version, reports in rows:
        own, own_version = (pk, version) if installed is None else (installed, installed_version)
        ecosystem, name = names[own]
        match = PackageMatch(
            own, ecosystem, name, own_version, reports, distribution, names[pk][1], version
        )
        matches.append((pk, match))
    return sorted(matches, key=lambda row: (row[1].name, row[1].version))


def _is_in_range(match: PackageMatch, query: PackageQuery) -> bool | None:
    return (
        query.versions.contains(match.ecosystem, match.matched_version) if query.versions else True
    )


def _build_condition(query: PackageQuery) -> Q:
    key = Package.build_key(query.name)
    in_ecosystem = Q(ecosystem__in=[query.ecosystem, ""]) if query.ecosystem else Q()
    if "*" in key:
        return in_ecosystem & Q(key__regex=f"(^|/){'.*'.join(map(re.escape, key.split('*')))}$")
    condition = Q(key__contains=key) if query.is_substring else Q(key=key)
    if not query.is_substring and not query.ecosystem:
        condition |= Q(key__endswith=f"/{key}")
    # Some scanners report no namespace, and no ecosystem either.
    if query.ecosystem or ":" in query.name:
        ecosystems = ["", "maven"] if ":" in query.name else [""]
        condition |= Q(ecosystem__in=ecosystems, key=key.rpartition("/")[2])
    if key.startswith("@"):  # Early versions of cdxgen omit the sign.
        condition |= Q(ecosystem="npm", key=key[1:])
    if query.ecosystem in {"", "nuget"}:  # the runtime of a self-contained .NET app
        condition |= Q(ecosystem="nuget", key=f"runtimepack-{key}")
    if query.ecosystem == "golang":
        condition |= Q(key__startswith=f"{key}/")
    # Go advisories name a package inside a module. Another major version is another module.
    if modules := [key[: match.start()] for match in re.finditer(r"/(?!v[0-9]+(?:/|$))", key)]:
        condition |= Q(ecosystem="golang", key__in=modules)
    return in_ecosystem & condition
