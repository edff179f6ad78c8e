"""For which packages and releases the advisories decide whether a vulnerability applies."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from common.db.arrays import is_in
from deployments.advisories.ecosystems import Scope
from deployments.advisories.models import Advisory, AffectedPackage


@dataclass
class Listing:
    """What the advisories about one vulnerability name.

    Attributes:
        keys: the packages with a version range, including that of a record that left its feed.
        releases: the distribution releases, such as ``Alpine 3.22``.
        system_packages: the names in any release of any distribution.
        is_withdrawn: whether all of them are withdrawn.
    """

    keys: set[int] = field(default_factory=set)
    releases: set[str] = field(default_factory=set)
    system_packages: set[str] = field(default_factory=set)
    is_withdrawn: bool = False


def load_listings(identifiers: Collection[str]) -> Mapping[str, Listing]:
    """Return the listing of each uppercase ID. Runs two queries."""
    advisories = list(Advisory.objects.filter(identifiers__overlap=list(identifiers)))
    packages = AffectedPackage.objects.filter(is_in("advisory", (row.pk for row in advisories)))
    keys, by_identifier = defaultdict(set), defaultdict(list)
    for pk, key in packages.values_list("advisory", "key"):
        keys[pk].add(key)
    for advisory in advisories:
        for name in advisory.identifiers:
            by_identifier[name].append(advisory)
    return {name: _merge(by_identifier[name], keys) for name in identifiers}


def _merge(advisories: Collection[Advisory], keys: Mapping[int, set[int]]) -> Listing:
    listing = Listing(is_withdrawn={row.is_withdrawn for row in advisories} == {True})
    for row in advisories:
        listing.keys |= keys[row.pk]
        listing.system_packages.update(row.system_packages)
        if not row.is_missing:
            listing.releases.update(str(Scope(row.feed, release)) for release in row.releases)
    return listing
