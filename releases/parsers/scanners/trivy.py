"""Trivy: `trivy image --format json` (schema 2, `pkg/types/report.go`) and the bare list before it."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.errors import EvidenceRejected
from releases.parsers.image_names import digests_in, repository_of
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text, texts_of

#: Classes of results in which packages are looked up; the others are secrets and configuration.
_OF_PACKAGES: Final = frozenset({"os-pkgs", "lang-pkgs"})
_MEMBERS: Final = (
    "VulnerabilityID", "PkgName", "InstalledVersion", "Severity", "FixedVersion", "Status",
)  # fmt: skip
_OF_A_CLUSTER: Final = ("Resources", "Findings", "Vulnerabilities")


def looks_at_packages(document: Json) -> bool:
    """Return whether a report is about packages too, or at all."""
    results = list(objects(as_mapping(document).get("Results")))
    return not results or any(each.get("Class") != "config" for each in results)


def _recognises(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all("Target" in as_mapping(each) for each in document)
    members = as_mapping(document)
    return ("SchemaVersion" in members and looks_at_packages(document)) or (
        "ClusterName" in members and any(name in members for name in _OF_A_CLUSTER)
    )


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    if "ClusterName" in members:
        raise EvidenceRejected("This report of Trivy is about a cluster and not about one version.")
    results = list(objects(members.get("Results") if members else document))
    measured = [each for each in results if _is_of_packages(each)]
    nothing = "" if measured else "Trivy looked at no package."
    if as_mapping(as_mapping(members.get("Metadata")).get("OS")).get("EOSL"):
        nothing = (
            "The image's distribution is no longer supported, so that nobody reports flaws in it."
        )
    return Scan(
        "Trivy",
        [finding for result in measured for finding in _findings(result)],
        suppressed=sum(len(as_list(each.get("ExperimentalModifiedFindings"))) for each in results),
        packages=sum(len(as_list(each.get("Packages"))) for each in measured) or None,
        nothing_measured=nothing,
        secrets=sum(len(as_list(each.get("Secrets"))) for each in results),
        also=("config_checks",) if any(each.get("Class") == "config" for each in results) else (),
        subjects=subjects_of(members),
        # `ImageID` is the digest of the configuration and not of what is pulled.
        about=digests_in(as_list(as_mapping(members.get("Metadata")).get("RepoDigests"))),
    )


def subjects_of(report: Facts) -> list[str]:
    """Return what was scanned: an image with its architecture, or a folder."""
    name = text(report, "ArtifactName")
    if report.get("ArtifactType") == "container_image":
        name = f"{repository_of(name)} {text(report, 'Metadata', 'ImageConfig', 'architecture')}"
    elif name == ".":
        # Every folder is called that from inside; the files found in it say more.
        return [text(result, "Target") for result in objects(report.get("Results"))]
    return [name] if name else []


def _is_of_packages(result: Facts) -> bool:
    # Before schema 2 a result had no class.
    return str(result.get("Class", "os-pkgs")) in _OF_PACKAGES


def _findings(result: Facts) -> Iterator[Finding]:
    for each in objects(result.get("Vulnerabilities")):
        flaw, package, version, graded, fixed_in, status = texts_of(each, *_MEMBERS)
        if status != "not_affected":
            purl = text(each, "PkgIdentifier", "PURL")
            yield Finding(flaw, package, version, severity(graded), purl=purl, fixed_in=fixed_in)


READER: Final = Scanner("Trivy", _recognises, _read)
