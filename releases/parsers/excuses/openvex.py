"""OpenVEX 0.0.1 to 0.2.0 (`openvex/spec` OPENVEX-SPEC.md)."""

from collections.abc import Iterator

from common.canonical import Json
from releases.parsers.excuses.port import Document, Excuse
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts


def recognises(document: Json) -> bool:
    """Return whether its context is OpenVEX's."""
    members = as_mapping(document)
    return "openvex" in str(members.get("@context")) and "statements" in members


def read(document: Json) -> Document:
    """Return its statements, one for each product and part."""
    members = as_mapping(document)
    said_at = text(members, "timestamp")
    excuses = [
        each for one in objects(members.get("statements")) for each in _excuses(one, said_at)
    ]
    return Document(tuple(excuses), text(members, "author"), said_at)


def _excuses(statement: Facts, issued_at: str) -> Iterator[Excuse]:
    flaw = statement.get("vulnerability")
    name = flaw if isinstance(flaw, str) else text(flaw, "name") or text(flaw, "@id")
    for product in as_list(statement.get("products")):
        parts = [_name(each) for each in as_list(as_mapping(product).get("subcomponents"))]
        for part in parts or [""]:
            yield Excuse(
                name,
                text(statement, "status"),
                texts(as_mapping(flaw).get("aliases")),
                _name(product),
                part,
                text(statement, "justification") or text(statement, "impact_statement"),
                text(statement, "timestamp") or issued_at,
            )


def _name(of: Json) -> str:
    """Return a digest where there is one, else the package URL; the first version had bare texts."""
    if isinstance(of, str):
        return of
    digest = text(of, "hashes", "sha-256") or text(of, "hashes", "sha256")
    purl = text(of, "identifiers", "purl") or text(of, "@id")
    found = digests_in([purl])
    return found[0] if found else f"sha256:{digest}" if digest else purl
