"""Reader for CSAF 2.0, including the VEX profile (`oasis-tcs/csaf` csaf_2.0/json_schema)."""

from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts
from report_formats.readers.vex.base import VexDocument, VexStatement

_STATUSES: Final = {
    "known_not_affected": "not_affected",
    "fixed": "fixed",
    "first_fixed": "fixed",
    "known_affected": "affected",
    "last_affected": "affected",
    "under_investigation": "under_investigation",
}
_MAX_DEPTH: Final = 32


def recognizes(document: Json) -> bool:
    """Return whether the document declares a CSAF version."""
    return "csaf_version" in as_mapping(as_mapping(document).get("document"))


def read(document: Json) -> VexDocument:
    """Parse one statement per vulnerability and product."""
    fields = as_mapping(document)
    metadata = as_mapping(fields.get("document"))
    issued_at = get_text(metadata, "tracking", "current_release_date")
    names = _map_product_ids(as_mapping(fields.get("product_tree")))
    statements = [
        entry
        for vulnerability in iter_objects(fields.get("vulnerabilities"))
        for entry in _iter_statements(vulnerability, names, issued_at)
    ]
    return VexDocument(tuple(statements), get_text(metadata, "publisher", "name"), issued_at)


def _iter_statements(
    vulnerability: Facts, names: Mapping[str, tuple[str, str]], issued_at: str
) -> Iterator[VexStatement]:
    ids = [
        get_text(vulnerability, "cve"),
        *(get_text(entry, "text") for entry in iter_objects(vulnerability.get("ids"))),
    ]
    name, *aliases = [entry for entry in ids if entry] or [""]
    reasons = {
        product: get_text(entry, "label") or get_text(entry, "details")
        for entry in (
            *(
                threat
                for threat in iter_objects(vulnerability.get("threats"))
                if threat.get("category") == "impact"
            ),
            *iter_objects(vulnerability.get("flags")),
        )
        for product in get_text_list(entry.get("product_ids"))
    }
    for csaf_status, status in _STATUSES.items():
        for product in get_text_list(
            as_mapping(vulnerability.get("product_status")).get(csaf_status)
        ):
            product_purl, component_purl = names.get(product, ("", ""))
            reason = reasons.get(product, "")
            yield VexStatement(
                name, status, tuple(aliases), product_purl, component_purl, reason, issued_at
            )


def _map_product_ids(tree: Facts) -> Mapping[str, tuple[str, str]]:
    """Map each product ID to the package URLs of its product and component."""
    products = [
        *iter_objects(tree.get("full_product_names")),
        *_iter_branch_products(tree, _MAX_DEPTH),
    ]
    purls = {get_text(product, "product_id"): _get_purl(product) for product in products}
    names = {name: (purl, "") for name, purl in purls.items()}
    for relation in iter_objects(tree.get("relationships")):
        component_purl = purls.get(get_text(relation, "product_reference"), "")
        product_purl = purls.get(get_text(relation, "relates_to_product_reference"), "")
        names[get_text(relation, "full_product_name", "product_id")] = product_purl, component_purl
    return names


def _iter_branch_products(parent: Facts, levels: int) -> Iterator[Facts]:
    for branch in iter_objects(parent.get("branches")) if levels else ():
        if "product" in branch:
            yield as_mapping(branch["product"])
        yield from _iter_branch_products(branch, levels - 1)


def _get_purl(product: Facts) -> str:
    return get_text(product, "product_identification_helper", "purl")
