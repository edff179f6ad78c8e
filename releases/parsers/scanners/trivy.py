"""Reader for `trivy image --format json`: schema 2 (`pkg/types/report.go`) and the older list."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.errors import EvidenceRejected
from releases.parsers.image_names import digests_in, repository_of
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text, texts_of

# Result classes that contain packages. The others contain secrets or misconfigurations.
_OF_PACKAGES: Final = frozenset({"os-pkgs", "lang-pkgs"})
_MEMBERS: Final = (
    "VulnerabilityID", "PkgName", "InstalledVersion", "Severity", "FixedVersion", "Status",
)  # fmt: skip
_OF_A_CLUSTER: Final = ("Resources", "Findings", "Vulnerabilities")


def looks_at_packages(document: Json) -> bool:
    """Return False if the report contains only configuration results."""
    results = list(objects(as_mapping(document).get("Results")))
    return not results or any(result.get("Class") != "config" for result in results)


def _recognizes(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all("Target" in as_mapping(result) for result in document)
    report = as_mapping(document)
    return ("SchemaVersion" in report and looks_at_packages(document)) or (
        "ClusterName" in report and any(name in report for name in _OF_A_CLUSTER)
    )


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    if "ClusterName" in report:
        raise EvidenceRejected(
            "This Trivy report covers a whole cluster. Upload a scan of a single artifact version."
        )
    results = list(objects(report.get("Results") if report else document))
    package_results = [result for result in results if _is_of_packages(result)]
    empty_reason = "" if package_results else "Trivy scanned no packages."
    if as_mapping(as_mapping(report.get("Metadata")).get("OS")).get("EOSL"):
        empty_reason = (
            "The image's distribution is end-of-life, so its vulnerabilities are no longer "
            "reported."
        )
    return Scan(
        "Trivy",
        [finding for result in package_results for finding in _findings(result)],
        suppressed=sum(
            len(as_list(result.get("ExperimentalModifiedFindings"))) for result in results
        ),
        packages=sum(len(as_list(result.get("Packages"))) for result in package_results) or None,
        nothing_measured=empty_reason,
        secrets=sum(len(as_list(result.get("Secrets"))) for result in results),
        also=("config_checks",)
        if any(result.get("Class") == "config" for result in results)
        else (),
        subjects=subjects_of(report),
        # `ImageID` is not used: it is the digest of the image config, not of the manifest.
        about=digests_in(as_list(as_mapping(report.get("Metadata")).get("RepoDigests"))),
    )


def subjects_of(report: Facts) -> list[str]:
    """Return the scan targets: an image with its architecture, or a directory."""
    name = text(report, "ArtifactName")
    if report.get("ArtifactType") == "container_image":
        name = f"{repository_of(name)} {text(report, 'Metadata', 'ImageConfig', 'architecture')}"
    elif name == ".":
        # "." does not identify a directory, so use the files found in it.
        return [text(result, "Target") for result in objects(report.get("Results"))]
    return [name] if name else []


def _is_of_packages(result: Facts) -> bool:
    # Results have no class before schema 2.
    return str(result.get("Class", "os-pkgs")) in _OF_PACKAGES


def _findings(result: Facts) -> Iterator[Finding]:
    for entry in objects(result.get("Vulnerabilities")):
        vulnerability_id, package, version, rating, fixed_in, status = texts_of(entry, *_MEMBERS)
        if status != "not_affected":
            purl = text(entry, "PkgIdentifier", "PURL")
            yield Finding(
                vulnerability_id, package, version, severity(rating), purl=purl, fixed_in=fixed_in
            )


READER: Final = Scanner("Trivy", _recognizes, _read)
