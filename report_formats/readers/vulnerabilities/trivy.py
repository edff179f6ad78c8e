"""Reader for `trivy image --format json`: schema 2 (`pkg/types/report.go`) and the older list."""

from collections.abc import Iterator, Sequence
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.image_digests import extract_image_digests, strip_tag_and_digest
from report_formats.facts.platforms import Platform, add_image_id, parse_platform
from report_formats.inventory import ListedPackage
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_fields,
    get_text_list,
    iter_objects,
)
from report_formats.port import Facts
from report_formats.readers.source_packages import read_trivy_source
from report_formats.readers.vulnerabilities.base import (
    END_OF_LIFE_MESSAGE,
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    get_purl_type,
    pick_severity,
)

# Result classes that contain packages. The others contain secrets or misconfigurations.
_PACKAGE_CLASSES: Final = frozenset({"os-pkgs", "lang-pkgs"})
_VULNERABILITY_FIELDS: Final = ("Vulnerabilities", "ExperimentalModifiedFindings")
_OTHER_RESULT_FIELDS: Final = ("Secrets", "Licenses", "Misconfigurations")
_FINDING_FIELDS: Final = (
    "VulnerabilityID", "PkgName", "InstalledVersion", "Severity", "FixedVersion",
)  # fmt: skip
_CLUSTER_REPORT_FIELDS: Final = ("Resources", "Findings", "Vulnerabilities")


def is_package_scan(document: Json) -> bool:
    """Return False if the report contains only configuration results."""
    results = list(iter_objects(as_mapping(document).get("Results")))
    return not results or any(result.get("Class") != "config" for result in results)


def _recognizes(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all("Target" in as_mapping(result) for result in document)
    report = as_mapping(document)
    return ("SchemaVersion" in report and is_package_scan(document)) or (
        "ClusterName" in report and any(name in report for name in _CLUSTER_REPORT_FIELDS)
    )


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    if "ClusterName" in report:
        raise EvidenceRejected(
            "This Trivy report covers a whole cluster. Upload a scan of a single artifact version."
        )
    results = list(iter_objects(report.get("Results") if report else document))
    package_results = [result for result in results if _is_package_result(result)]
    return VulnerabilityScan(
        "Trivy",
        [finding for result in package_results for finding in _iter_findings(result)],
        suppressed=sum(
            len(as_list(result.get("ExperimentalModifiedFindings"))) for result in results
        ),
        ignored=[finding for result in package_results for finding in _iter_ignored(result)],
        packages=sum(len(as_list(result.get("Packages"))) for result in package_results) or None,
        components=[package for result in package_results for package in _iter_packages(result)],
        inconclusive_reason=_explain_inconclusive(report, results),
        are_scanners_unknown=not any(map(_proves_vulnerability_scan, package_results)),
        secrets=sum(len(as_list(result.get("Secrets"))) for result in results),
        also=("config_checks",)
        if any(result.get("Class") == "config" for result in results)
        else (),
        subjects=get_scan_targets(report),
        platform=read_platform(report),
        # `ImageID` is not used: it is the digest of the image config, not of the manifest.
        about=extract_image_digests(as_list(as_mapping(report.get("Metadata")).get("RepoDigests"))),
    )


def _explain_inconclusive(report: Facts, results: Sequence[Facts]) -> str:
    """Return why a lack of vulnerabilities would prove nothing, or an empty string."""
    if as_mapping(as_mapping(report.get("Metadata")).get("OS")).get("EOSL"):
        return END_OF_LIFE_MESSAGE
    package_results = list(filter(_is_package_result, results))
    if not package_results:
        return "Trivy scanned no packages. Run it with --scanners vuln on an image or a lock file."
    has_other_results = len(results) > len(package_results)
    if has_other_results and not any(map(_proves_vulnerability_scan, package_results)):
        return (
            "The report has results of other scanners, and does not show that Trivy looked for "
            "vulnerabilities. Run Trivy with --scanners vuln, or add --list-all-pkgs=false."
        )
    return ""


def _proves_vulnerability_scan(result: Facts) -> bool:
    """A report does not name its scanners, and `--list-all-pkgs` lists packages with any of them.

    That flag is the default since 0.67. Without it, only the vulnerability scanner writes a package
    result (`enableSBOM` in `pkg/flag/options.go`).
    """
    return "Packages" not in result or not result.keys().isdisjoint(_VULNERABILITY_FIELDS)


def get_scan_targets(report: Facts) -> list[str]:
    """Return the scan targets: an image with its architecture, or a directory."""
    name = get_text(report, "ArtifactName")
    if report.get("ArtifactType") == "container_image":
        name = f"{strip_tag_and_digest(name)} {get_text(report, 'Metadata', 'ImageConfig', 'architecture')}"
    elif name == ".":
        # "." does not identify a directory, so use the files found in it.
        return [get_text(result, "Target") for result in iter_objects(report.get("Results"))]
    return [name] if name else []


def read_platform(report: Facts) -> Platform:
    metadata = as_mapping(report.get("Metadata"))
    config = as_mapping(metadata.get("ImageConfig"))
    return add_image_id(
        parse_platform(*get_text_fields(config, "os", "architecture", "variant")),
        get_text(metadata, "ImageID"),
        is_pushed=bool(metadata.get("RepoDigests")),
    )


def _is_package_result(result: Facts) -> bool:
    if "Class" not in result:  # before schema 2
        return "Vulnerabilities" in result or result.keys().isdisjoint(_OTHER_RESULT_FIELDS)
    return str(result["Class"]) in _PACKAGE_CLASSES


def _iter_packages(result: Facts) -> Iterator[ListedPackage]:
    """Yield all packages, which Trivy lists with `--list-all-pkgs`."""
    ecosystem = get_purl_type(get_text(result, "Type"))
    for entry in iter_objects(result.get("Packages")):
        name, version, release = get_text_fields(entry, "Name", "Version", "Release")
        version = f"{version}-{release}" if release else version
        yield ListedPackage(
            name,
            f"{epoch}:{version}" if (epoch := entry.get("Epoch")) else version,
            get_text(entry, "Identifier", "PURL"),
            ecosystem,
            read_trivy_source(entry),
        )


def _iter_findings(result: Facts) -> Iterator[PackageFinding]:
    for entry in iter_objects(result.get("Vulnerabilities")):
        if entry.get("Status") != "not_affected":
            yield _parse_finding(entry, result)


def _iter_ignored(result: Facts) -> Iterator[PackageFinding]:
    """Yield the suppressed vulnerabilities, which Trivy lists only with `--show-suppressed`."""
    for modified in iter_objects(result.get("ExperimentalModifiedFindings")):
        if "VulnerabilityID" in (entry := as_mapping(modified.get("Finding"))):
            yield _parse_finding(entry, result)


def _parse_finding(entry: Facts, result: Facts) -> PackageFinding:
    vulnerability_id, package, version, rating, fixed_in = get_text_fields(entry, *_FINDING_FIELDS)
    return PackageFinding(
        vulnerability_id,
        package,
        version,
        pick_severity(rating),
        purl=get_text(entry, "PkgIdentifier", "PURL"),
        fixed_in=fixed_in,
        other_ids=_get_github_ids(entry) if "VendorIDs" in entry else (),
        ecosystem=get_purl_type(get_text(result, "Type")),
    )


def _get_github_ids(entry: Facts) -> tuple[str, ...]:
    """Other vendor IDs are advisories of distributions, each of which covers several CVEs."""
    return tuple(name for name in get_text_list(entry["VendorIDs"]) if name.startswith("GHSA-"))


READER: Final = ScannerReader("Trivy", _recognizes, _read)
