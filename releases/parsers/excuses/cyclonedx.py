"""CycloneDX whose vulnerabilities have an analysis (`schema/bom-1.6.schema.json`, impactAnalysisState)."""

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


def recognises(document: Json) -> bool:
    """Return whether it lists no component, and judges every flaw that it lists."""
    members = as_mapping(document)
    flaws = list(objects(members.get("vulnerabilities")))
    return (
        members.get("bomFormat") == "CycloneDX"
        and not members.get("components")
        and bool(flaws)
        and all("analysis" in each for each in flaws)
    )


def read(document: Json) -> Document:
    """Return its analyses, one for each part that is affected."""
    members = as_mapping(document)
    metadata = as_mapping(members.get("metadata"))
    described = as_mapping(metadata.get("component"))
    purls = {text(each, "bom-ref"): text(each, "purl") for each in components_of(members)}
    whole = text(described, "bom-ref")
    purls[whole] = next(iter(digest_in_purl(text(described, "purl"))), text(described, "purl"))
    issued_at = text(metadata, "timestamp")
    author = next((text(each, "name") for each in objects(metadata.get("authors"))), "")
    excuses = [
        each
        for flaw in objects(members.get("vulnerabilities"))
        for each in _excuses(flaw, purls, whole, issued_at)
    ]
    return Document(tuple(excuses), author or text(metadata, "supplier", "name"), issued_at)


def _excuses(flaw: Facts, purls: Mapping[str, str], whole: str, issued_at: str) -> Iterator[Excuse]:
    analysis = as_mapping(flaw.get("analysis"))
    aliases = tuple(text(each, "id") for each in objects(flaw.get("references")))
    reason = text(analysis, "justification") or text(analysis, "detail")
    said_at = text(analysis, "lastUpdated") or text(flaw, "updated") or issued_at
    for affected in objects(flaw.get("affects")):
        reference = text(affected, "ref")
        # A BOM-Link names an element of another document behind the #, mostly by its package URL.
        name = purls.get(reference, reference.rpartition("#")[2])
        is_whole = reference == whole
        yield Excuse(
            text(flaw, "id"),
            _STATUSES.get(text(analysis, "state"), "under_investigation"),
            aliases,
            name if is_whole else "",
            "" if is_whole else name,
            reason,
            said_at,
        )
