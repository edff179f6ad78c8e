"""Find a package or vulnerability in the index rows of given reports."""

import re
from collections.abc import Iterable, Sequence
from functools import reduce
from operator import or_
from typing import Final, NamedTuple

from django.db import transaction
from django.db.models import BooleanField, ExpressionWrapper, Q

from catalog.errors import InvalidInput
from catalog.models import User
from common.db.raw_sql import fetch_with_custom_plan
from deployments.inventory.query import PackageQuery
from deployments.inventory.running import format_ids
from releases.models import Package, Vulnerability

MAX_PACKAGE_VERSIONS: Final = 2000
MAX_SIMILAR_PACKAGES: Final = 5

_FINDINGS_SQL: Final = """
SELECT p.id, p.ecosystem, p.name, entry.version, array_agg(entry.evidence_id)
FROM releases_reportfinding entry JOIN releases_package p ON p.id = entry.package_id
WHERE entry.evidence_id = ANY(%s::bigint[]) AND entry.vulnerability_id = ANY(%s::bigint[])
GROUP BY p.id, entry.version ORDER BY p.name, entry.version
"""
_COMPONENTS_SQL: Final = """
SELECT p.id, p.ecosystem, p.name,
    CASE WHEN installed_package_id IS NULL THEN version ELSE installed_version END,
    reports, distribution, matched.name, version, matched.id
FROM (
    SELECT package_id, version, distribution, installed_package_id, installed_version,
        array_agg(evidence_id) AS reports
    FROM releases_reportcomponent WHERE evidence_id = ANY(%s::bigint[]) AND package_id = ANY(%s::bigint[])
    GROUP BY 1, 2, 3, 4, 5
) entry
JOIN releases_package matched ON matched.id = package_id
JOIN releases_package p ON p.id = coalesce(installed_package_id, package_id)
ORDER BY p.name, 4, installed_package_id NULLS FIRST
"""
_SIMILAR_SQL: Final = """
SELECT name FROM releases_package p, unnest(%s::text[]) AS term
WHERE term <%% key AND (
    SELECT true FROM releases_reportcomponent
    WHERE package_id = p.id AND evidence_id = ANY(%s::bigint[]) LIMIT 1
)
GROUP BY name ORDER BY max(word_similarity(term, key)) DESC, length(name), name LIMIT %s
"""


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


def resolve_aliases(wanted: Sequence[str], user: User) -> Aliases:
    """Return the aliases of uppercase IDs that reports in the user's projects state. Runs two queries.

    An advisory that bundles several CVEs does not make them aliases of each other.
    """
    stated = Vulnerability.objects.visible_to(user).filter(identifiers__overlap=list(wanted))
    identifiers = set(wanted)
    advisories = {name for name in wanted if not name.startswith("CVE-")}
    for reported_id, names in stated.values_list("reported_id", "identifiers"):
        is_bundle = sum(name.startswith("CVE-") for name in names) > 1
        if not is_bundle or reported_id.upper() in advisories:
            identifiers.update(names)
    rows = Vulnerability.objects.filter(identifiers__overlap=list(identifiers))
    cves = sum(name.startswith("CVE-") for name in wanted)
    covers_advisories = not cves or (
        cves == 1 and any(name.startswith("GHSA-") for name in identifiers)
    )
    return Aliases(sorted(identifiers), list(rows.values_list("pk", flat=True)), covers_advisories)


def match_vulnerability(aliases: Aliases, reports: Iterable[int]) -> list[PackageMatch]:
    """Return the package versions in which the reports found the vulnerability. Runs one query."""
    rows = fetch_with_custom_plan(_FINDINGS_SQL, [format_ids(reports), format_ids(aliases.rows)])
    return [PackageMatch(*row) for row in rows]


def match_packages(queries: Sequence[PackageQuery], reports: Iterable[int]) -> PackageMatches:
    """Return the matching package versions, including those that cannot be compared. Runs two queries.

    Raises:
        InvalidInput: too many package versions match.
    """
    conditions = list(map(_build_condition, queries))
    packages = Package.objects.filter(reduce(or_, conditions)).values_list(
        "pk", *(ExpressionWrapper(condition, BooleanField()) for condition in conditions)
    )
    named_by = {pk: flags for pk, *flags in packages}
    rows = fetch_with_custom_plan(_COMPONENTS_SQL, [format_ids(reports), format_ids(named_by)])
    result = PackageMatches([], [], [])
    for position, query in enumerate(queries):
        named = [PackageMatch(*row) for *row, pk in rows if named_by[pk][position]]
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


def find_similar_packages(queries: Sequence[PackageQuery], reports: Iterable[int]) -> list[str]:
    """Return the most similar names that the reports list. Runs two queries."""
    terms = [Package.build_key(query.name).strip("*/").rpartition("/")[2] for query in queries]
    with transaction.atomic():
        fetch_with_custom_plan(
            "SELECT set_config('pg_trgm.word_similarity_threshold', '0.4', true)", []
        )
        rows = fetch_with_custom_plan(
            _SIMILAR_SQL, [terms, format_ids(reports), MAX_SIMILAR_PACKAGES]
        )
    return [name for (name,) in rows]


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
    if query.ecosystem == "golang":
        condition |= Q(key__startswith=f"{key}/")
    # Go advisories name a package inside a module. Another major version is another module.
    if modules := [key[: match.start()] for match in re.finditer(r"/(?!v[0-9]+(?:/|$))", key)]:
        condition |= Q(ecosystem="golang", key__in=modules)
    return in_ecosystem & condition
