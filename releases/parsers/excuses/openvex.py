"""Reader for OpenVEX 0.0.1 to 0.2.0 (`openvex/spec` OPENVEX-SPEC.md)."""

from collections.abc import Iterator

from common.canonical import Json
from releases.parsers.excuses.port import Document, Excuse
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts


def recognizes(document: Json) -> bool:
    """Return whether the document has an OpenVEX context and statements."""
    fields = as_mapping(document)
    return "openvex" in str(fields.get("@context")) and "statements" in fields


def read(document: Json) -> Document:
    """Parse one statement per product and subcomponent."""
    fields = as_mapping(document)
    issued_at = text(fields, "timestamp")
    statements = [
        statement
        for entry in objects(fields.get("statements"))
        for statement in _excuses(entry, issued_at)
    ]
    return Document(tuple(statements), text(fields, "author"), issued_at)


def _excuses(statement: Facts, issued_at: str) -> Iterator[Excuse]:
    vulnerability = statement.get("vulnerability")
    name = (
        vulnerability
        if isinstance(vulnerability, str)
        else text(vulnerability, "name") or text(vulnerability, "@id")
    )
    for product in as_list(statement.get("products")):
        components = [
            _name(subcomponent)
            for subcomponent in as_list(as_mapping(product).get("subcomponents"))
        ]
        for component in components or [""]:
            yield Excuse(
                name,
                text(statement, "status"),
                texts(as_mapping(vulnerability).get("aliases")),
                _name(product),
                component,
                text(statement, "justification") or text(statement, "impact_statement"),
                text(statement, "timestamp") or issued_at,
            )


def _name(product: Json) -> str:
    """Return a product's digest, or else its package URL. OpenVEX 0.0.1 uses plain strings."""
    if isinstance(product, str):
        return product
    digest = text(product, "hashes", "sha-256") or text(product, "hashes", "sha256")
    purl = text(product, "identifiers", "purl") or text(product, "@id")
    digests = digests_in([purl])
    return digests[0] if digests else f"sha256:{digest}" if digest else purl
