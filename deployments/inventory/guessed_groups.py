"""The Maven packages that may have a searched vulnerability under a guessed group."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import reduce
from operator import or_
from typing import NamedTuple

from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Q

from common.db.arrays import is_in
from deployments.advisories.coverage import Gap
from deployments.advisories.listings import Listing
from deployments.advisories.maven import (
    find_doubtful_names,
    get_artifact_id,
    is_affected_in_other_group,
)
from deployments.advisories.states import GapCode
from deployments.inventory.findings import is_suppressed_by_vex, load_statements
from deployments.inventory.running import RunningArtifact
from deployments.inventory.scope import InventoryScope
from releases.evidence.package_identity import parse_package_url
from releases.models import Package, ReportComponent
from report_formats.port import Facts


class _Suspect(NamedTuple):
    name: str
    version: str
    identifiers: list[str]
    reports: list[int]

    def has_package_url(self, text: str) -> bool:
        url = parse_package_url(text)
        names = {("maven", self.name, version) for version in ("", self.version)}
        return url is not None and url.package in names


def find_guessed_groups(
    listings: Mapping[str, Listing], scope: InventoryScope
) -> Mapping[int, set[Gap]]:
    """Return the gaps by report, unless VEX statements cover them wherever the report runs."""
    suspects = _find_suspects(listings, scope)
    if not suspects:
        return {}
    reports = {report for suspect in suspects for report in suspect.reports}
    entries = scope.reports.filter(is_in("evidence_id", reports)).values("entry")
    items = scope.load(Q(pk__in=entries), slice(None))
    statements, by_report = load_statements(items), defaultdict(list)
    for item in items:
        for report in item.reports:
            by_report[report.id].append(item)
    gaps = defaultdict(set)
    for suspect in suspects:
        for pk in suspect.reports:
            if not _has_vex(suspect, by_report[pk], statements):
                gaps[pk].add(Gap(GapCode.UNCERTAIN_GROUP, f"{suspect.name} {suspect.version}"))
    return gaps


def _find_suspects(listings: Mapping[str, Listing], scope: InventoryScope) -> list[_Suspect]:
    entries = [entry for listing in listings.values() for entry in listing.maven_entries]
    keys = {Package.build_key(get_artifact_id(entry["name"])) for entry in entries}
    if not keys:
        return []
    is_named = reduce(or_, (Q(key__endswith=f"/{key}") for key in sorted(keys)))
    components = ReportComponent.objects.filter(
        package__in=Package.objects.filter(is_named, ecosystem="maven"),
        evidence__in=scope.reports.values("evidence_id"),
        is_canonical=True,
    )
    rows = components.values_list("package__name", "version").annotate(reports=ArrayAgg("evidence"))
    suspects = [
        _Suspect(name, version, [identifier, *sorted(listing.aliases)], reports)
        for name, version, reports in rows
        for identifier, listing in listings.items()
        if is_affected_in_other_group(name, version, listing)
    ]
    doubtful = find_doubtful_names({suspect.name for suspect in suspects})
    return [suspect for suspect in suspects if suspect.name in doubtful]


def _has_vex(
    suspect: _Suspect,
    items: Collection[RunningArtifact],
    statements: Mapping[RunningArtifact, Sequence[Facts]],
) -> bool:
    return all(
        is_suppressed_by_vex(
            suspect.identifiers, statements.get(item, ()), item, suspect.has_package_url
        )
        for item in items
    )
