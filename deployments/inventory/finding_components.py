"""The components of running artifacts that are, or may be, the package of a finding."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from django.contrib.postgres.aggregates import BoolOr
from django.db.models import Q, QuerySet

from common.db.arrays import is_in
from deployments.advisories.dotnet import split_runtime_pack
from deployments.advisories.ecosystems import Scope, find_scope
from deployments.advisories.listings import Listing
from deployments.advisories.maven import (
    find_doubtful_names,
    get_artifact_id,
    is_affected_in_other_group,
)
from deployments.inventory.coverage import SBOM
from deployments.inventory.feed_matches import build_package_key
from deployments.inventory.running import RunningArtifact
from models_registry.models import Finding
from releases.evidence.package_identity import DISTRIBUTION_TYPES
from releases.models import Evidence, Package, ReportComponent

_STREAM: Final = r"(-?[0-9][0-9-]*)?$"
"""Ends the key of a name such as ``python3.11`` or Wolfi's ``nodejs-20``."""


class Component(NamedTuple):
    """A package under the name that its feed would use."""

    ecosystem: str
    name: str
    version: str
    distribution: str

    @property
    def is_identified(self) -> bool:
        if self.ecosystem == "maven":
            return ":" in self.name
        return self.ecosystem not in {"", "generic"}

    @property
    def scope(self) -> Scope | None:
        return find_scope(self.ecosystem, self.distribution)

    @property
    def package_key(self) -> str:
        return build_package_key(self.ecosystem, self.name)


class SystemPackages(NamedTuple):
    """What an artifact's SBOMs show about the packages of its distribution."""

    are_listed: bool
    lack_sources: bool
    """A library is rarely named after its source, so it could be any package."""
    are_ruled_out: bool
    """Whether an SBOM describes a whole image that has no distribution."""


def is_system_package(finding: Finding) -> bool:
    """Return whether the finding is about a distribution's package."""
    return finding.facts["ecosystem"] in DISTRIBUTION_TYPES


def get_family(package_key: str) -> str:
    """Return the key without a Maven group or a .NET runtime's platform, which vary by tool."""
    ecosystem, _, name = package_key.partition("/")
    if ecosystem == "maven":
        return f"maven/{get_artifact_id(name)}"
    pack = split_runtime_pack(name) if ecosystem == "nuget" else None
    return f"nuget/{pack[0]}" if pack else package_key


class FindingComponents:
    """Loaded in at most four queries."""

    def __init__(
        self,
        items: Collection[RunningArtifact],
        findings: Collection[Finding],
        listings: Mapping[str, Listing],
    ) -> None:
        self._listings = listings
        sboms = {row.id for item in items for row in item.reports if row.kind == SBOM}
        rows = ReportComponent.objects.filter(is_in("evidence", sboms))
        self._by_name = self._load_named(rows, findings) if findings else {}
        named = (row for group in self._by_name.values() for _, row in group)
        self._doubtful = find_doubtful_names({r.name for r in named if r.ecosystem == "maven"})
        has_system = any(map(is_system_package, findings))
        self._lacks_sources = _check_sources(rows) if has_system else {}
        self._bare_images = _find_bare_images(sboms) if has_system else set()

    def find(self, item: RunningArtifact, finding: Finding) -> list[Component]:
        """Return the components that are, or may be, the finding's package."""
        keys = set(map(Package.build_short_key, self._list_names(finding)))
        return [
            row
            for report in item.reports
            for stem in {re.sub(_STREAM, "", key) for key in keys}
            for key, row in self._by_name.get((report.id, stem), ())
            if (key in keys or (row.ecosystem in DISTRIBUTION_TYPES and row.scope is None))
            and self._may_be_package(row, finding)
        ]

    def describe_system(self, item: RunningArtifact) -> SystemPackages:
        """Call it only for a finding about a system package."""
        ids = {report.id for report in item.reports}
        return SystemPackages(
            are_listed=any(pk in self._lacks_sources for pk in ids),
            lack_sources=any(self._lacks_sources.get(pk) for pk in ids),
            are_ruled_out=not ids.isdisjoint(self._bare_images),
        )

    def _may_be_package(self, row: Component, finding: Finding) -> bool:
        if not row.is_identified or row.package_key == finding.facts["package_key"]:
            return True
        if row.ecosystem == finding.facts["ecosystem"] == "maven":
            listing = self._listings[finding.facts["vulnerability"]]
            is_doubtful = row.name in self._doubtful
            return is_doubtful and is_affected_in_other_group(row.name, row.version, listing)
        return is_system_package(finding) and row.ecosystem in DISTRIBUTION_TYPES

    def _list_names(self, finding: Finding) -> Iterator[str]:
        """A finding about an RPM names a binary package. Its advisory names the others of the build."""
        yield finding.facts["package"]
        if finding.facts["ecosystem"] == "rpm":
            listing = self._listings[finding.facts["vulnerability"]]
            yield from listing.packages_by_advisory.get(finding.facts["advisory"], ())

    def _load_named(
        self, rows: QuerySet[ReportComponent], findings: Collection[Finding]
    ) -> Mapping[tuple[int, str], list[tuple[str, Component]]]:
        """Return the short keys and components, by SBOM and short key without a stream."""
        columns = ("package__ecosystem", "package__name", "installed_package__name")
        is_source_rpm = Q(package__ecosystem="rpm")
        named = rows.filter(Q(is_canonical=True) | is_source_rpm, self._is_named(findings))
        components = defaultdict(list)
        for pk, ecosystem, name, installed, version, distribution in named.values_list(
            "evidence", *columns, "version", "distribution"
        ):
            listed_as = installed if installed and ecosystem == "rpm" else name
            component = Component(ecosystem, listed_as, version, distribution)
            key = Package.build_short_key(name)
            components[pk, re.sub(_STREAM, "", key)].append((key, component))
        return components

    def _is_named(self, findings: Collection[Finding]) -> Q:
        keys, patterns = set(), set()
        for finding in findings:
            for name in self._list_names(finding):
                short = Package.build_short_key(name)
                keys |= {short, Package.build_key(name)}
                if finding.facts["ecosystem"] == "maven":
                    patterns.add(f"/{re.escape(short)}$")
                if is_system_package(finding):
                    patterns.add(f"^{re.escape(re.sub(_STREAM, '', short))}{_STREAM}")
        is_similar = Q(package__key__regex="|".join(sorted(patterns))) if patterns else Q()
        return Q(package__key__in=keys) | is_similar


def _check_sources(rows: QuerySet[ReportComponent]) -> dict[int, bool]:
    """Return for each SBOM with system packages whether it has libraries, but no source package."""
    by_report = rows.filter(package__ecosystem__in=DISTRIBUTION_TYPES).values_list("evidence")
    totals = by_report.annotate(
        has_libraries=BoolOr(Q(package__name__startswith="lib")),
        has_sources=BoolOr(Q(installed_package__isnull=False)),
    )
    return {pk: has_libraries and not has_sources for pk, has_libraries, has_sources in totals}


def _find_bare_images(sboms: Collection[int]) -> set[int]:
    reports = Evidence.objects.filter(is_in("id", sboms), facts__image_without_distribution=True)
    return set(reports.values_list("pk", flat=True))
