"""Find a package or vulnerability in the index rows of given reports."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from django.db import connection
from django.db.models import Q

from catalog.errors import InvalidInput
from catalog.models import User
from deployments.inventory.running import format_ids
from deployments.inventory.version_range import VersionRange
from releases.models import Package, Vulnerability

MAX_PACKAGE_VERSIONS: Final = 2000
MIN_SUBSTRING_LENGTH: Final = 3

_MATCHES_SQL: Final = """
SELECT p.id, p.ecosystem, p.name, entry.version, array_agg(entry.evidence_id)
FROM {table} entry JOIN releases_package p ON p.id = entry.package_id
WHERE entry.evidence_id = ANY(%s::bigint[]) AND entry.{column} = ANY(%s::bigint[])
GROUP BY p.id, entry.version ORDER BY p.name, entry.version
"""


@dataclass(frozen=True)
class PackageQuery:
    """A package name or part of one. A package URL sets ``ecosystem`` and matches the whole name."""

    name: str
    ecosystem: str = ""
    versions: VersionRange | None = None
    is_exact: bool = False

    def build_condition(self) -> Q:
        """Return the filter for matching packages."""
        key = Package.build_key(self.name)
        if self.ecosystem:
            # Some scanners report neither the ecosystem nor the namespace.
            unqualified = Q(ecosystem="", key__in={key, key.rpartition("/")[2]})
            return Q(ecosystem=self.ecosystem, key=key) | unqualified
        if self.is_exact or len(key) < MIN_SUBSTRING_LENGTH:
            return Q(key=key) | Q(key__endswith=f"/{key}")
        return Q(key__contains=key)


class PackageMatch(NamedTuple):
    """A package version, and the reports in which it matched."""

    package_id: int
    ecosystem: str
    name: str
    version: str
    reports: list[int]
    is_uncertain: bool = False
    """Whether the version could not be compared with the range."""


class Aliases(NamedTuple):
    """All IDs of a vulnerability, and the ``Vulnerability`` rows that have one of them."""

    identifiers: list[str]
    rows: list[int]


def resolve_aliases(identifier: str, user: User) -> Aliases:
    """Return the aliases that reports in the user's projects state. Runs two queries.

    An advisory that bundles several CVEs does not make them aliases of each other.
    """
    wanted = identifier.upper()
    stated = Vulnerability.objects.visible_to(user).filter(identifiers__contains=[wanted])
    identifiers = {wanted}
    for reported_id, names in stated.values_list("reported_id", "identifiers"):
        is_bundle = sum(name.startswith("CVE-") for name in names) > 1
        if not is_bundle or (reported_id.upper() == wanted and not wanted.startswith("CVE-")):
            identifiers.update(names)
    rows = Vulnerability.objects.filter(identifiers__overlap=list(identifiers))
    return Aliases(sorted(identifiers), list(rows.values_list("pk", flat=True)))


def match_vulnerability(aliases: Aliases, reports: Iterable[int]) -> list[PackageMatch]:
    """Return the package versions in which the reports found the vulnerability. Runs one query."""
    return _load_matches("releases_reportfinding", "vulnerability_id", aliases.rows, reports)


def match_package(query: PackageQuery, reports: Iterable[int]) -> list[PackageMatch]:
    """Return the matching package versions, including those that cannot be compared. Runs two queries.

    Raises:
        InvalidInput: too many package versions match.
    """
    packages = Package.objects.filter(query.build_condition()).values_list("pk", flat=True)
    matches = _load_matches("releases_reportcomponent", "package_id", packages, reports)
    if len(matches) > MAX_PACKAGE_VERSIONS:
        raise InvalidInput.for_field(
            "package",
            f"“{query.name}” matches more than {MAX_PACKAGE_VERSIONS:,} package versions. "
            "Enter more of the name, or a package URL.",
        )
    if query.versions is None:
        return matches
    answers = [query.versions.contains(match.ecosystem, match.version) for match in matches]
    return [
        match._replace(is_uncertain=answer is None)
        for match, answer in zip(matches, answers, strict=True)
        if answer is not False
    ]


def fetch_with_custom_plan(sql: str, parameters: Any) -> list[tuple[Any, ...]]:
    """Run a query without preparing it, because its best plan depends on the length of its arrays."""
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return list(cursor.fetchall())


def _load_matches(
    table: str, column: str, ids: Iterable[int], reports: Iterable[int]
) -> list[PackageMatch]:
    sql = _MATCHES_SQL.format(table=table, column=column)
    rows = fetch_with_custom_plan(sql, [format_ids(reports), format_ids(ids)])
    return [PackageMatch(*row) for row in rows]
