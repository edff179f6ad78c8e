"""Reader for CSAF 2.0, including the VEX profile (`oasis-tcs/csaf` csaf_2.0/json_schema)."""

from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from releases.parsers.excuses.port import Document, Excuse
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts

_STATUSES: Final = {
    "known_not_affected": "not_affected",
    "fixed": "fixed",
    "first_fixed": "fixed",
    "known_affected": "affected",
    "last_affected": "affected",
    "under_investigation": "under_investigation",
}
_DEEPEST: Final = 32


def recognizes(document: Json) -> bool:
    """Return whether the document declares a CSAF version."""
    return "csaf_version" in as_mapping(as_mapping(document).get("document"))


def read(document: Json) -> Document:
    """Parse one statement per vulnerability and product."""
    fields = as_mapping(document)
    metadata = as_mapping(fields.get("document"))
    issued_at = text(metadata, "tracking", "current_release_date")
    names = _names(as_mapping(fields.get("product_tree")))
    statements = [
        entry
        for vulnerability in objects(fields.get("vulnerabilities"))
        for entry in _excuses(vulnerability, names, issued_at)
    ]
    return Document(tuple(statements), text(metadata, "publisher", "name"), issued_at)


def _excuses(
    vulnerability: Facts, names: Mapping[str, tuple[str, str]], issued_at: str
) -> Iterator[Excuse]:
    ids = [
        text(vulnerability, "cve"),
        *(text(entry, "text") for entry in objects(vulnerability.get("ids"))),
    ]
    name, *aliases = [entry for entry in ids if entry] or [""]
    reasons = {
        product: text(entry, "label") or text(entry, "details")
        for entry in (
            *(
                threat
                for threat in objects(vulnerability.get("threats"))
                if threat.get("category") == "impact"
            ),
            *objects(vulnerability.get("flags")),
        )
        for product in texts(entry.get("product_ids"))
    }
    for csaf_status, status in _STATUSES.items():
        for product in texts(as_mapping(vulnerability.get("product_status")).get(csaf_status)):
            product_purl, component_purl = names.get(product, ("", ""))
            reason = reasons.get(product, "")
            yield Excuse(
                name, status, tuple(aliases), product_purl, component_purl, reason, issued_at
            )


def _names(tree: Facts) -> Mapping[str, tuple[str, str]]:
    """Map each product ID to the package URLs of its product and component."""
    products = [*objects(tree.get("full_product_names")), *_of_branches(tree, _DEEPEST)]
    purls = {text(product, "product_id"): _purl(product) for product in products}
    names = {name: (purl, "") for name, purl in purls.items()}
    for relation in objects(tree.get("relationships")):
        component_purl = purls.get(text(relation, "product_reference"), "")
        product_purl = purls.get(text(relation, "relates_to_product_reference"), "")
        names[text(relation, "full_product_name", "product_id")] = product_purl, component_purl
    return names


def _of_branches(parent: Facts, levels: int) -> Iterator[Facts]:
    for branch in objects(parent.get("branches")) if levels else ():
        if "product" in branch:
            yield as_mapping(branch["product"])
        yield from _of_branches(branch, levels - 1)


def _purl(product: Facts) -> str:
    return text(product, "product_identification_helper", "purl")
