"""Reader for OpenVEX 0.0.1 to 0.2.0 (`openvex/spec` OPENVEX-SPEC.md)."""

from collections.abc import Iterator

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts
from report_formats.readers.vex.base import VexDocument, VexStatement


def recognizes(document: Json) -> bool:
    """Return whether the document has an OpenVEX context and statements."""
    fields = as_mapping(document)
    return "openvex" in str(fields.get("@context")) and "statements" in fields


def read(document: Json) -> VexDocument:
    """Parse one statement per product and subcomponent."""
    fields = as_mapping(document)
    issued_at = get_text(fields, "timestamp")
    statements = [
        statement
        for entry in iter_objects(fields.get("statements"))
        for statement in _iter_statements(entry, issued_at)
    ]
    return VexDocument(tuple(statements), get_text(fields, "author"), issued_at)


def _iter_statements(statement: Facts, issued_at: str) -> Iterator[VexStatement]:
    vulnerability = statement.get("vulnerability")
    name = (
        vulnerability
        if isinstance(vulnerability, str)
        else get_text(vulnerability, "name") or get_text(vulnerability, "@id")
    )
    for product in as_list(statement.get("products")):
        components = [
            _get_identifier(subcomponent)
            for subcomponent in as_list(as_mapping(product).get("subcomponents"))
        ]
        for component in components or [""]:
            yield VexStatement(
                name,
                get_text(statement, "status"),
                get_text_list(as_mapping(vulnerability).get("aliases")),
                _get_identifier(product),
                component,
                get_text(statement, "justification") or get_text(statement, "impact_statement"),
                get_text(statement, "timestamp") or issued_at,
            )


def _get_identifier(product: Json) -> str:
    """Return a product's digest, or else its package URL. OpenVEX 0.0.1 uses plain strings."""
    if isinstance(product, str):
        return product
    digest = get_text(product, "hashes", "sha-256") or get_text(product, "hashes", "sha256")
    purl = get_text(product, "identifiers", "purl") or get_text(product, "@id")
    digests = extract_image_digests([purl])
    return digests[0] if digests else f"sha256:{digest}" if digest else purl
