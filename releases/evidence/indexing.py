"""Write a report's packages and vulnerabilities to the inventory index."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from hashlib import blake2b
from itertools import islice
from typing import Any, Final, NamedTuple

import orjson
from django.db import connection
from django.db.models import Model
from packageurl import PackageURL

from releases.models import Evidence
from releases.models.inventory import (
    IndexedReport,
    Package,
    ReportComponent,
    ReportFinding,
    Vulnerability,
)
from report_formats.inventory import Inventory, ListedFinding, ListedPackage

MAX_VALUE_LENGTH: Final = 400
_BATCH_SIZE: Final = 5000
_DISTRIBUTION_TYPES: Final = frozenset({"deb", "rpm", "apk", "alpm"})
"""Package URL types whose namespace is the vendor and not part of the name."""


class PackageVersion(NamedTuple):
    """A package version under its ecosystem's usual name."""

    ecosystem: str
    name: str
    version: str


def identify_package(package: ListedPackage) -> PackageVersion:
    """Return the package's identity, from its package URL if it has a valid one."""
    try:
        purl = PackageURL.from_string(package.purl)
    except ValueError:
        return PackageVersion(package.ecosystem, _clean(package.name), _clean(package.version))
    name, version = purl.name, package.version or purl.version or ""
    if purl.namespace and purl.type not in _DISTRIBUTION_TYPES:
        name = f"{purl.namespace}{':' if purl.type == 'maven' else '/'}{name}"
    epoch = purl.qualifiers.get("epoch")
    if epoch and version and ":" not in version:
        version = f"{epoch}:{version}"
    return PackageVersion(_clean(purl.type), _clean(name), _clean(version))


def index_report(evidence: Evidence, inventory: Inventory, *, is_complete: bool = True) -> None:
    """Index a report that has no index rows. Call it in a transaction that created or locked the report."""
    listed = {*inventory.packages, *(finding.package for finding in inventory.findings)}
    versions = {package: identify_package(package) for package in listed}
    ids = {version: _hash(version.ecosystem, version.name) for version in versions.values()}
    packages = {
        pk: {"ecosystem": ecosystem, "name": name, "key": Package.build_key(name)}
        for (ecosystem, name, _), pk in ids.items()
    }
    vulnerabilities, findings = {}, []
    for finding in dict.fromkeys(inventory.findings):
        vulnerability, version = _build_vulnerability(finding), versions[finding.package]
        pk = _hash(vulnerability["reported_id"], *vulnerability["identifiers"])
        vulnerabilities[pk] = vulnerability
        findings.append(
            {
                "evidence_id": evidence.pk,
                "package_id": ids[version],
                "version": version.version,
                "vulnerability_id": pk,
                "severity": finding.severity,
                "reported_name": _clean(finding.package.name),
                "purl": _clean(finding.package.purl),
                "fixed_in": _clean(finding.fixed_in),
                "is_exploited": finding.is_exploited,
                "is_ignored": finding.is_ignored,
            }
        )
    components = (
        {"evidence_id": evidence.pk, "package_id": pk, "version": version.version}
        for version, pk in ids.items()
        if version.name
    )
    # Shared rows are inserted in ID order, so that concurrent uploads cannot deadlock.
    _insert(Package, ({"id": pk, **packages[pk]} for pk in sorted(packages)))
    _insert(Vulnerability, ({"id": pk, **vulnerabilities[pk]} for pk in sorted(vulnerabilities)))
    _insert(ReportComponent, components)
    _insert(ReportFinding, findings)
    IndexedReport.objects.create(evidence=evidence, is_complete=is_complete)


def remove_from_index(evidence_ids: Collection[int]) -> None:
    """Delete the index rows of replaced reports."""
    for model in (IndexedReport, ReportComponent, ReportFinding):
        model._default_manager.filter(evidence__in=evidence_ids).delete()


def _build_vulnerability(finding: ListedFinding) -> dict[str, Any]:
    reported_id = _clean(finding.id)
    identifiers = sorted({_clean(name).upper() for name in (finding.id, *finding.aliases)} - {""})
    cves = [identifier for identifier in identifiers if identifier.startswith("CVE-")]
    name = cves[0] if len(cves) == 1 else reported_id.upper()
    return {"name": name, "reported_id": reported_id, "identifiers": identifiers}


def _clean(text: str) -> str:
    """Return text that PostgreSQL can store and index."""
    return text[:MAX_VALUE_LENGTH].replace("\x00", "").encode(errors="replace").decode().strip()


def _hash(*values: str) -> int:
    return int.from_bytes(
        blake2b("\x00".join(values).encode(), digest_size=8).digest(), signed=True
    )


def _insert(model: type[Model], rows: Iterable[Mapping[str, Any]]) -> None:
    """Insert the rows that do not exist yet. Several times faster than ``bulk_create``."""
    table, remaining = model._meta.db_table, iter(rows)
    batch: Sequence[Mapping[str, Any]]
    with connection.cursor() as cursor:
        while batch := list(islice(remaining, _BATCH_SIZE)):
            columns = ", ".join(batch[0])
            cursor.execute(
                f"INSERT INTO {table} ({columns}) SELECT {columns} "  # noqa: S608 -- constants
                f"FROM json_populate_recordset(NULL::{table}, %s::json) ON CONFLICT DO NOTHING",
                [orjson.dumps(batch).decode()],
            )
