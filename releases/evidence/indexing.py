"""Write a report's packages and vulnerabilities to the inventory index."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from django.db.models import Q, QuerySet

from catalog.models import UserKind
from common.db.bulk import hash_to_id, insert_rows
from releases.evidence.package_identity import (
    PackageIdentity,
    PackageVersion,
    clean_text,
    identify_package,
)
from releases.models import Evidence
from releases.models.inventory import (
    INDEX_FORMAT,
    IndexedReport,
    Package,
    ReportComponent,
    ReportFinding,
    Vulnerability,
)
from report_formats.inventory import Inventory
from report_formats.outcomes import EvidenceOutcome


def index_report(evidence: Evidence, inventory: Inventory, *, is_complete: bool = True) -> None:
    """Index a report that has no index rows. Call it in a transaction that created or locked the report."""
    listed = {*inventory.packages, *(finding.package for finding in inventory.findings)}
    identities = {package: identify_package(package) for package in listed}
    names = {
        version[:2]
        for identity in identities.values()
        for version in (identity.installed, *identity.aliases)
    }
    ids = {name: hash_to_id(*name) for name in names}
    packages = {
        pk: {"ecosystem": ecosystem, "name": name, "key": Package.build_key(name)}
        for (ecosystem, name), pk in ids.items()
    }
    vulnerabilities, findings = {}, []
    for finding in dict.fromkeys(inventory.findings):
        vulnerability, version = (
            build_vulnerability(finding.id, finding.aliases),
            identities[finding.package].installed,
        )
        pk = hash_to_id(vulnerability["reported_id"], *vulnerability["identifiers"])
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
    insert_rows(Package, ({"id": pk, **packages[pk]} for pk in sorted(packages)))
    insert_rows(
        Vulnerability, ({"id": pk, **vulnerabilities[pk]} for pk in sorted(vulnerabilities))
    )
    insert_rows(ReportComponent, _iter_components(evidence, identities.values(), ids))
    insert_rows(ReportFinding, findings)
    IndexedReport.objects.create(evidence=evidence, is_complete=is_complete, format=INDEX_FORMAT)


def find_obsolete_reports() -> QuerySet[IndexedReport, int]:
    """Select the IDs of replaced reports. CI's SBOM still shows its risks after a manual or empty one."""
    replaced = IndexedReport.objects.exclude(evidence__replaced_by=None).exclude(
        Q(evidence__replaced_by__added_by__kind=UserKind.PERSON)
        | Q(evidence__replaced_by__outcome=EvidenceOutcome.INCONCLUSIVE),
        evidence__kind="sbom",
        evidence__added_by__kind=UserKind.SERVICE,
    )
    return replaced.values_list("pk", flat=True)


def remove_from_index(evidence_ids: Collection[int]) -> None:
    """Delete the index rows of reports."""
    for model in (IndexedReport, ReportComponent, ReportFinding):
        model._default_manager.filter(evidence__in=evidence_ids).delete()


def _iter_components(
    evidence: Evidence, identities: Iterable[PackageIdentity], ids: Mapping[tuple[str, str], int]
) -> Iterator[dict[str, Any]]:
    entries: dict[tuple[PackageVersion, PackageVersion, str], bool] = defaultdict(bool)
    for identity in identities:
        for version in (identity.installed, *identity.aliases):
            if version.name:
                entries[version, identity.installed, identity.distribution] |= (
                    version in identity.canonical
                )
    for (version, installed, distribution), is_canonical in entries.items():
        is_alias = version != installed
        yield {
            "evidence_id": evidence.pk,
            "package_id": ids[version[:2]],
            "version": version.version,
            "distribution": distribution,
            "installed_package_id": ids[installed[:2]] if is_alias else None,
            "installed_version": installed.version if is_alias else "",
            "is_canonical": is_canonical,
        }


def build_vulnerability(identifier: str, aliases: Iterable[str]) -> dict[str, Any]:
    reported_id = clean_text(identifier)
    identifiers = sorted({clean_text(name).upper() for name in (identifier, *aliases)} - {""})
    cves = [identifier for identifier in identifiers if identifier.startswith("CVE-")]
    name = cves[0] if len(cves) == 1 else reported_id.upper()
    return {"name": name, "reported_id": reported_id, "identifiers": identifiers}
