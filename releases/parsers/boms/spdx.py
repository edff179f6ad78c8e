"""Reader for SPDX 2.2 and 2.3 JSON (`schemas/spdx-schema.json`), including GitHub's wrapped export."""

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


def recognizes(document: Json) -> bool:
    """Return whether the document declares SPDX version 2."""
    return text(_document(document), "spdxVersion").startswith("SPDX-2")


def read(document: Json) -> Bom:
    """Parse the document, excluding the root package."""
    fields = _document(document)
    packages = list(objects(fields.get("packages")))
    relations = list(objects(fields.get("relationships")))
    described = set(texts(fields.get("documentDescribes")))
    described |= {
        text(relation, "relatedSpdxElement")
        for relation in relations
        if relation.get("relationshipType") == "DESCRIBES"
    }
    described_packages = [package for package in packages if text(package, "SPDXID") in described]
    # A document can describe all of its packages, in which case there is no root package.
    components = (
        [package for package in packages if package not in described_packages]
        if len(described_packages) == 1
        else packages
    )
    root_package = described_packages[0] if len(described_packages) == 1 else {}
    return Bom(
        "spdx",
        text(fields, "spdxVersion").removeprefix("SPDX-"),
        [_component(package) for package in components],
        sum(text(relation, "relationshipType") in _NEEDS for relation in relations),
        name=text(root_package, "name") or text(fields, "name"),
        about=digest_in_purl(_purl(root_package))
        or digests_in([f"@{text(root_package, 'versionInfo')}"]),
    )


def _document(document: Json) -> Facts:
    fields = as_mapping(document)
    return as_mapping(fields.get("sbom")) or fields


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
    """Yield the concluded license, or else the declared one, which is the field Syft fills in."""
    for license_text in texts_of(package, "licenseConcluded", "licenseDeclared"):
        if license_text not in _NOTHING:
            yield license_text
            return


def _purl(package: Facts) -> str:
    return next(
        (
            text(reference, "referenceLocator")
            for reference in objects(as_list(package.get("externalRefs")))
            if reference.get("referenceType") == "purl"
        ),
        "",
    )
