"""Reader for CycloneDX VEX (`schema/bom-1.6.schema.json`, impactAnalysisState)."""

from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.boms.cyclonedx import components_of
from releases.parsers.excuses.port import Document, Excuse
from releases.parsers.image_names import digest_in_purl
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text

_STATUSES: Final = {
    "resolved": "fixed",
    "resolved_with_pedigree": "fixed",
    "not_affected": "not_affected",
    "false_positive": "not_affected",
    "exploitable": "affected",
    "in_triage": "under_investigation",
}


def recognizes(document: Json) -> bool:
    """Return whether the BOM has no components and an analysis for every vulnerability."""
    bom = as_mapping(document)
    vulnerabilities = list(objects(bom.get("vulnerabilities")))
    return (
        bom.get("bomFormat") == "CycloneDX"
        and not bom.get("components")
        and bool(vulnerabilities)
        and all("analysis" in vulnerability for vulnerability in vulnerabilities)
    )


def read(document: Json) -> Document:
    """Parse one statement per vulnerability and affected component."""
    bom = as_mapping(document)
    metadata = as_mapping(bom.get("metadata"))
    root_component = as_mapping(metadata.get("component"))
    purls = {text(entry, "bom-ref"): text(entry, "purl") for entry in components_of(bom)}
    root_ref = text(root_component, "bom-ref")
    purls[root_ref] = next(
        iter(digest_in_purl(text(root_component, "purl"))), text(root_component, "purl")
    )
    issued_at = text(metadata, "timestamp")
    author = next((text(entry, "name") for entry in objects(metadata.get("authors"))), "")
    statements = [
        entry
        for vulnerability in objects(bom.get("vulnerabilities"))
        for entry in _excuses(vulnerability, purls, root_ref, issued_at)
    ]
    return Document(tuple(statements), author or text(metadata, "supplier", "name"), issued_at)


def _excuses(
    vulnerability: Facts, purls: Mapping[str, str], root_ref: str, issued_at: str
) -> Iterator[Excuse]:
    analysis = as_mapping(vulnerability.get("analysis"))
    aliases = tuple(text(entry, "id") for entry in objects(vulnerability.get("references")))
    reason = text(analysis, "justification") or text(analysis, "detail")
    updated_at = text(analysis, "lastUpdated") or text(vulnerability, "updated") or issued_at
    for affected in objects(vulnerability.get("affects")):
        reference = text(affected, "ref")
        # In a BOM-Link, the fragment identifies an element of another document, usually by package
        # URL.
        name = purls.get(reference, reference.rpartition("#")[2])
        is_root = reference == root_ref
        yield Excuse(
            text(vulnerability, "id"),
            _STATUSES.get(text(analysis, "state"), "under_investigation"),
            aliases,
            name if is_root else "",
            "" if is_root else name,
            reason,
            updated_at,
        )
