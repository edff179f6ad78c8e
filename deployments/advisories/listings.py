"""For which packages and releases the advisories decide whether a vulnerability applies."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from itertools import chain

from django.db.models import Case, F, Q, When

from common.db.arrays import is_in
from deployments.advisories.ecosystems import Scope
from deployments.advisories.models import Advisory, AffectedPackage
from deployments.advisories.ranges import Entry


@dataclass
class Listing:
    """What the advisories about one vulnerability name.

    Attributes:
        keys: the packages with a version range, including that of a record that left its feed.
        releases: the distribution releases, such as ``Alpine 3.22``.
        system_packages: the names in any release of any distribution.
        packages_by_advisory: the same names, by the ID of the advisory.
        maven_entries: the version ranges of Maven packages, each with its name.
        aliases: the IDs and aliases of the advisories, without CVEs.
        is_withdrawn: whether all of them are withdrawn.
    """

    keys: set[int] = field(default_factory=set)
    releases: set[str] = field(default_factory=set)
    system_packages: set[str] = field(default_factory=set)
    packages_by_advisory: dict[str, list[str]] = field(default_factory=dict)
    maven_entries: list[Entry] = field(default_factory=list)
    aliases: set[str] = field(default_factory=set)
    is_withdrawn: bool = False


def load_listings(identifiers: Collection[str]) -> Mapping[str, Listing]:
    """Return the listing of each uppercase ID. Runs two queries."""
    advisories = list(Advisory.objects.filter(identifiers__overlap=list(identifiers)))
    packages = AffectedPackage.objects.filter(is_in("advisory", (row.pk for row in advisories)))
    is_maven = is_in("advisory", (row.pk for row in advisories if row.feed == "Maven"))
    keys: dict[int, dict[int, list[Entry]]] = defaultdict(dict)
    for pk, key, entries in packages.values_list(
        "advisory", "key", Case(When(Q(is_maven), then=F("entries")))
    ):
        keys[pk][key] = [entry for entry in entries or () if "name" in entry]
    by_identifier = defaultdict(list)
    for advisory in advisories:
        for name in advisory.identifiers:
            by_identifier[name].append(advisory)
    return {name: _merge(by_identifier[name], keys) for name in identifiers}


def _merge(
    advisories: Collection[Advisory], keys: Mapping[int, Mapping[int, list[Entry]]]
) -> Listing:
    listing = Listing(is_withdrawn={row.is_withdrawn for row in advisories} == {True})
    for row in advisories:
        listing.keys.update(keys[row.pk])
        listing.maven_entries += chain.from_iterable(keys[row.pk].values())
        listing.aliases.update(name for name in row.identifiers if not name.startswith("CVE-"))
        listing.system_packages.update(row.system_packages)
        listing.packages_by_advisory[row.name] = row.system_packages
        if not row.is_missing:
            listing.releases.update(str(Scope(row.feed, release)) for release in row.releases)
    return listing
