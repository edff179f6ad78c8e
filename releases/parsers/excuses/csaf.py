"""CSAF 2.0, profile VEX and others (`oasis-tcs/csaf` csaf_2.0/json_schema)."""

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


def recognises(document: Json) -> bool:
    """Return whether it says its version of CSAF."""
    return "csaf_version" in as_mapping(as_mapping(document).get("document"))


def read(document: Json) -> Document:
    """Return what is said of each product."""
    members = as_mapping(document)
    about = as_mapping(members.get("document"))
    issued_at = text(about, "tracking", "current_release_date")
    names = _names(as_mapping(members.get("product_tree")))
    excuses = [
        each
        for flaw in objects(members.get("vulnerabilities"))
        for each in _excuses(flaw, names, issued_at)
    ]
    return Document(tuple(excuses), text(about, "publisher", "name"), issued_at)


def _excuses(flaw: Facts, names: Mapping[str, tuple[str, str]], issued_at: str) -> Iterator[Excuse]:
    ids = [text(flaw, "cve"), *(text(each, "text") for each in objects(flaw.get("ids")))]
    name, *aliases = [each for each in ids if each] or [""]
    reasons = {
        product: text(each, "label") or text(each, "details")
        for each in (
            *(one for one in objects(flaw.get("threats")) if one.get("category") == "impact"),
            *objects(flaw.get("flags")),
        )
        for product in texts(each.get("product_ids"))
    }
    for said, status in _STATUSES.items():
        for product in texts(as_mapping(flaw.get("product_status")).get(said)):
            whole, part = names.get(product, ("", ""))
            reason = reasons.get(product, "")
            yield Excuse(name, status, tuple(aliases), whole, part, reason, issued_at)


def _names(tree: Facts) -> Mapping[str, tuple[str, str]]:
    """Return id of a product → the whole and the part that it means, as package URLs."""
    products = [*objects(tree.get("full_product_names")), *_of_branches(tree, _DEEPEST)]
    purls = {text(each, "product_id"): _purl(each) for each in products}
    names = {name: (purl, "") for name, purl in purls.items()}
    for relation in objects(tree.get("relationships")):
        part = purls.get(text(relation, "product_reference"), "")
        whole = purls.get(text(relation, "relates_to_product_reference"), "")
        names[text(relation, "full_product_name", "product_id")] = whole, part
    return names


def _of_branches(of: Facts, levels: int) -> Iterator[Facts]:
    for branch in objects(of.get("branches")) if levels else ():
        if "product" in branch:
            yield as_mapping(branch["product"])
        yield from _of_branches(branch, levels - 1)


def _purl(product: Facts) -> str:
    return text(product, "product_identification_helper", "purl")
