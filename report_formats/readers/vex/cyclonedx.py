"""Reader for CycloneDX VEX (`schema/bom-1.6.schema.json`, impactAnalysisState)."""

from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_purl_digests
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.port import Facts
from report_formats.readers.sbom.cyclonedx import iter_components
from report_formats.readers.vex.base import VexDocument, VexStatement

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
    vulnerabilities = list(iter_objects(bom.get("vulnerabilities")))
    return (
        bom.get("bomFormat") == "CycloneDX"
        and not bom.get("components")
        and bool(vulnerabilities)
        and all("analysis" in vulnerability for vulnerability in vulnerabilities)
    )


def read(document: Json) -> VexDocument:
    """Parse one statement per vulnerability and affected component."""
    bom = as_mapping(document)
    metadata = as_mapping(bom.get("metadata"))
    root_component = as_mapping(metadata.get("component"))
    purls = {get_text(entry, "bom-ref"): get_text(entry, "purl") for entry in iter_components(bom)}
    root_ref = get_text(root_component, "bom-ref")
    purls[root_ref] = next(
        iter(extract_purl_digests(get_text(root_component, "purl"))),
        get_text(root_component, "purl"),
    )
    issued_at = get_text(metadata, "timestamp")
    author = next((get_text(entry, "name") for entry in iter_objects(metadata.get("authors"))), "")
    statements = [
        entry
        for vulnerability in iter_objects(bom.get("vulnerabilities"))
        for entry in _iter_statements(vulnerability, purls, root_ref, issued_at)
    ]
    return VexDocument(
        tuple(statements), author or get_text(metadata, "supplier", "name"), issued_at
    )


def _iter_statements(
    vulnerability: Facts, purls: Mapping[str, str], root_ref: str, issued_at: str
) -> Iterator[VexStatement]:
    analysis = as_mapping(vulnerability.get("analysis"))
    aliases = tuple(
        get_text(entry, "id") for entry in iter_objects(vulnerability.get("references"))
    )
    reason = get_text(analysis, "justification") or get_text(analysis, "detail")
    updated_at = (
        get_text(analysis, "lastUpdated") or get_text(vulnerability, "updated") or issued_at
    )
    for affected in iter_objects(vulnerability.get("affects")):
        reference = get_text(affected, "ref")
        # In a BOM-Link, the fragment identifies an element of another document, usually by package
        # URL.
        name = purls.get(reference, reference.rpartition("#")[2])
        is_root = reference == root_ref
        yield VexStatement(
            get_text(vulnerability, "id"),
            _STATUSES.get(get_text(analysis, "state"), "under_investigation"),
            aliases,
            name if is_root else "",
            "" if is_root else name,
            reason,
            updated_at,
        )
