"""SPDX 2.2 and 2.3 in JSON (`schemas/spdx-schema.json`), also as GitHub's export wraps it."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.boms.port import Bom, Component
from releases.parsers.image_names import digest_in_purl, digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts, texts_of

_NOTHING: Final = frozenset({"", "NOASSERTION", "NONE"})
_NEEDS: Final = frozenset({"DEPENDS_ON", "DEPENDENCY_OF", "CONTAINS"})


def recognises(document: Json) -> bool:
    """Return whether it says that it is SPDX 2."""
    return text(_document(document), "spdxVersion").startswith("SPDX-2")


def read(document: Json) -> Bom:
    """Return what is in the document, without what it describes."""
    members = _document(document)
    packages = list(objects(members.get("packages")))
    relations = list(objects(members.get("relationships")))
    described = set(texts(members.get("documentDescribes")))
    described |= {
        text(each, "relatedSpdxElement")
        for each in relations
        if each.get("relationshipType") == "DESCRIBES"
    }
    about = [each for each in packages if text(each, "SPDXID") in described]
    # A document may describe every package that it lists; then none of them is the whole.
    inside = [each for each in packages if each not in about] if len(about) == 1 else packages
    whole = about[0] if len(about) == 1 else {}
    return Bom(
        "spdx",
        text(members, "spdxVersion").removeprefix("SPDX-"),
        [_component(each) for each in inside],
        sum(text(each, "relationshipType") in _NEEDS for each in relations),
        name=text(whole, "name") or text(members, "name"),
        about=digest_in_purl(_purl(whole)) or digests_in([f"@{text(whole, 'versionInfo')}"]),
    )


def _document(document: Json) -> Facts:
    members = as_mapping(document)
    return as_mapping(members.get("sbom")) or members


def _component(package: Facts) -> Component:
    name, version, supplier = texts_of(package, "name", "versionInfo", "supplier")
    return Component(
        name,
        version if version not in _NOTHING else "",
        _purl(package),
        tuple(_licenses(package)),
        supplier not in _NOTHING,
    )


def _licenses(package: Facts) -> Iterator[str]:
    """Yield what was concluded, else what was declared: Syft writes the truth into the second."""
    for said in texts_of(package, "licenseConcluded", "licenseDeclared"):
        if said not in _NOTHING:
            yield said
            return


def _purl(package: Facts) -> str:
    return next(
        (
            text(each, "referenceLocator")
            for each in objects(as_list(package.get("externalRefs")))
            if each.get("referenceType") == "purl"
        ),
        "",
    )
