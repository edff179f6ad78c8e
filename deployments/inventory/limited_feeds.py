"""What a feed that omits vulnerabilities can still rule out in a search.

It decides for a release in which it lists the vulnerability, except for a package that only the
advisories of other releases or distributions name.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg

from common.db.arrays import is_in
from common.db.bulk import hash_to_id
from deployments.advisories.coverage import Gap
from deployments.advisories.ecosystems import find_scope
from deployments.advisories.listings import Listing, load_listings
from deployments.advisories.support import find_limitation
from deployments.inventory.scope import InventoryScope
from releases.evidence.package_identity import DISTRIBUTION_TYPES
from releases.models import ReportComponent


class LimitedFeeds(NamedTuple):
    """The releases that list every searched vulnerability, and by report the packages they omit."""

    releases: frozenset[str]
    gaps: Mapping[int, set[Gap]]


def check_limited_feeds(vulnerabilities: Collection[str], scope: InventoryScope) -> LimitedFeeds:
    """Check a search for one or more IDs. Runs three queries."""
    listings = load_listings(vulnerabilities).values()
    releases = set.intersection(*(listing.releases for listing in listings))
    return LimitedFeeds(frozenset(releases), _find_omitted_packages(listings, scope))


def _find_omitted_packages(
    listings: Collection[Listing], scope: InventoryScope
) -> Mapping[int, set[Gap]]:
    names = {name for listing in listings for name in listing.system_packages}
    components = ReportComponent.objects.filter(
        is_in("package", (hash_to_id(kind, name) for kind in DISTRIBUTION_TYPES for name in names)),
        evidence__in=scope.reports.values("evidence_id"),
        is_canonical=True,
    )
    rows = components.values_list("package__ecosystem", "package__name", "distribution")
    gaps = defaultdict(set)
    for ecosystem, name, distribution, reports in rows.annotate(reports=ArrayAgg("evidence")):
        release = find_scope(ecosystem, distribution)
        if release is None or (code := find_limitation(release)) is None:
            continue
        key = release.build_key(name)
        if any(name in row.system_packages and key not in row.keys for row in listings):
            for report in reports:
                gaps[report].add(Gap(code, str(release), release))
    return dict(gaps)
