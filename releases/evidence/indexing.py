"""Write a report's packages and vulnerabilities to the inventory index."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from hashlib import blake2b
from itertools import islice
from typing import Any, Final

import orjson
from django.db import connection
from django.db.models import Model

from releases.evidence.package_identity import PackageIdentity, clean_text, identify_package
from releases.models import Evidence
from releases.models.inventory import (
    INDEX_FORMAT,
    IndexedReport,
    Package,
    ReportComponent,
    ReportFinding,
    Vulnerability,
)
from report_formats.inventory import Inventory, ListedFinding

_BATCH_SIZE: Final = 5000


def index_report(evidence: Evidence, inventory: Inventory, *, is_complete: bool = True) -> None:
    """Index a report that has no index rows. Call it in a transaction that created or locked the report."""
    listed = {*inventory.packages, *(finding.package for finding in inventory.findings)}
    identities = {package: identify_package(package) for package in listed}
    names = {
        version[:2]
        for identity in identities.values()
        for version in (identity.installed, *identity.aliases)
    }
    ids = {name: _hash(*name) for name in names}
    packages = {
        pk: {"ecosystem": ecosystem, "name": name, "key": Package.build_key(name)}
        for (ecosystem, name), pk in ids.items()
    }
    vulnerabilities, findings = {}, []
    for finding in dict.fromkeys(inventory.findings):
        vulnerability, version = (
            _build_vulnerability(finding),
            identities[finding.package].installed,
        )
        pk = _hash(vulnerability["reported_id"], *vulnerability["identifiers"])
        vulnerabilities[pk] = vulnerability
        findings.append(
            {
                "evidence_id": evidence.pk,
                "package_id": ids[version[:2]],
                "version": version.version,
                "vulnerability_id": pk,
                "severity": finding.severity,
                "reported_name": clean_text(finding.package.name),
                "purl": clean_text(finding.package.purl),
                "fixed_in": clean_text(finding.fixed_in),
                "is_exploited": finding.is_exploited,
                "is_ignored": finding.is_ignored,
            }
        )
    # Shared rows are inserted in ID order, so that concurrent uploads cannot deadlock.
    _insert(Package, ({"id": pk, **packages[pk]} for pk in sorted(packages)))
    _insert(Vulnerability, ({"id": pk, **vulnerabilities[pk]} for pk in sorted(vulnerabilities)))
    _insert(ReportComponent, _iter_components(evidence, identities.values(), ids))
    _insert(ReportFinding, findings)
    IndexedReport.objects.create(evidence=evidence, is_complete=is_complete, format=INDEX_FORMAT)


def remove_from_index(evidence_ids: Collection[int]) -> None:
    """Delete the index rows of reports."""
    for model in (IndexedReport, ReportComponent, ReportFinding):
        model._default_manager.filter(evidence__in=evidence_ids).delete()


def _iter_components(
    evidence: Evidence, identities: Iterable[PackageIdentity], ids: Mapping[tuple[str, str], int]
) -> Iterator[dict[str, Any]]:
    entries = {
        (version, identity.installed): identity.distribution
        for identity in identities
        for version in (identity.installed, *identity.aliases)
        if version.name
    }
    for (version, installed), distribution in entries.items():
        is_alias = version != installed
        yield {
            "evidence_id": evidence.pk,
            "package_id": ids[version[:2]],
            "version": version.version,
            "distribution": distribution,
            "installed_package_id": ids[installed[:2]] if is_alias else None,
            "installed_version": installed.version if is_alias else "",
        }


def _build_vulnerability(finding: ListedFinding) -> dict[str, Any]:
    reported_id = clean_text(finding.id)
    identifiers = sorted(
        {clean_text(name).upper() for name in (finding.id, *finding.aliases)} - {""}
    )
    cves = [identifier for identifier in identifiers if identifier.startswith("CVE-")]
    name = cves[0] if len(cves) == 1 else reported_id.upper()
    return {"name": name, "reported_id": reported_id, "identifiers": identifiers}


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
