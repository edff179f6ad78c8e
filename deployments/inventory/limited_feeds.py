"""What a feed that omits vulnerabilities can still rule out in a search.

It decides for a release in which it lists the vulnerability, except for a package that only the
advisories of other releases or distributions name. An RPM is also compared by its source package.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Q

from common.db.arrays import is_in
from common.db.bulk import hash_to_id
from deployments.advisories.coverage import Gap
from deployments.advisories.ecosystems import find_scope
from deployments.advisories.listings import Listing
from deployments.advisories.support import find_limitation
from deployments.inventory.scope import InventoryScope
from releases.evidence.package_identity import DISTRIBUTION_TYPES
from releases.models import ReportComponent


class LimitedFeeds(NamedTuple):
    """The releases that list every searched vulnerability, and by report the packages they omit."""

    releases: frozenset[str]
    gaps: Mapping[int, set[Gap]]


def check_limited_feeds(listings: Collection[Listing], scope: InventoryScope) -> LimitedFeeds:
    """Check a search for one or more IDs. Runs at most one query."""
    releases = set.intersection(*(listing.releases for listing in listings))
    return LimitedFeeds(frozenset(releases), _find_omitted_packages(listings, scope))


def _find_omitted_packages(
    listings: Collection[Listing], scope: InventoryScope
) -> Mapping[int, set[Gap]]:
    names = {name for listing in listings for name in listing.system_packages}
    components = ReportComponent.objects.filter(
        is_in("package", (hash_to_id(kind, name) for kind in DISTRIBUTION_TYPES for name in names)),
        Q(is_canonical=True) | Q(package__ecosystem="rpm"),
        evidence__in=scope.reports.values("evidence_id"),
    )
    rows = components.values_list(
        "package__ecosystem", "package__name", "installed_package__name", "distribution"
    )
    omitted: set[tuple[int, Gap, int, str]] = set()
    decided: set[tuple[int, Gap, int, str]] = set()
    for ecosystem, name, installed, distribution, reports in rows.annotate(
        reports=ArrayAgg("evidence")
    ):
        release = find_scope(ecosystem, distribution)
        if release is None or (code := find_limitation(release)) is None:
            continue
        key = release.build_key(installed if installed and ecosystem == "rpm" else name)
        gap = Gap(code, str(release), release)
        for position, listing in enumerate(listings):
            if name in listing.system_packages:
                # One listed binary package decides for the others that have its source.
                found = decided if key in listing.keys else omitted
                found.update((report, gap, position, name) for report in reports)
    gaps = defaultdict(set)
    for report, gap, *_ in omitted - decided:
        gaps[report].add(gap)
    return dict(gaps)
