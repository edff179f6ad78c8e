"""Reader for SPDX 2.2 and 2.3 JSON (`schemas/spdx-schema.json`), including GitHub's wrapped export."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests, extract_purl_digests
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_fields,
    get_text_list,
    iter_objects,
)
from report_formats.port import Facts
from report_formats.readers.sbom.base import Bom, Component
from report_formats.readers.source_packages import read_spdx_source

_EMPTY_VALUES: Final = frozenset({"", "NOASSERTION", "NONE"})
_DEPENDENCY_RELATIONSHIPS: Final = frozenset({"DEPENDS_ON", "DEPENDENCY_OF", "CONTAINS"})


def recognizes(document: Json) -> bool:
    """Return whether the document declares SPDX version 2."""
    return get_text(_unwrap_document(document), "spdxVersion").startswith("SPDX-2")


def read(document: Json) -> Bom:
    """Parse the document, excluding the root package."""
    fields = _unwrap_document(document)
    packages = list(iter_objects(fields.get("packages")))
    relations = list(iter_objects(fields.get("relationships")))
    described = set(get_text_list(fields.get("documentDescribes")))
    described |= {
        get_text(relation, "relatedSpdxElement")
        for relation in relations
        if relation.get("relationshipType") == "DESCRIBES"
    }
    described_packages = [
        package for package in packages if get_text(package, "SPDXID") in described
    ]
    # A document can describe all of its packages, in which case there is no root package.
    components = (
        [package for package in packages if package not in described_packages]
        if len(described_packages) == 1
        else packages
    )
    root_package = described_packages[0] if len(described_packages) == 1 else {}
    return Bom(
        "spdx",
        get_text(fields, "spdxVersion").removeprefix("SPDX-"),
        [_parse_component(package) for package in components],
        sum(
            get_text(relation, "relationshipType") in _DEPENDENCY_RELATIONSHIPS
            for relation in relations
        ),
        name=get_text(root_package, "name") or get_text(fields, "name"),
        about=extract_purl_digests(_find_purl(root_package))
        or extract_image_digests([f"@{get_text(root_package, 'versionInfo')}"]),
        root=_parse_component(root_package),
        image_id=_get_trivy_property(root_package, "ImageID"),
    )


def _get_trivy_property(package: Facts, name: str) -> str:
    """Read `Name: value` from an annotation, or from an attribution text in older versions."""
    texts = [get_text(entry, "comment") for entry in iter_objects(package.get("annotations"))]
    texts += get_text_list(package.get("attributionTexts"))
    return dict(text.partition(": ")[::2] for text in texts).get(name, "")


def _unwrap_document(document: Json) -> Facts:
    fields = as_mapping(document)
    return as_mapping(fields.get("sbom")) or fields


def _parse_component(package: Facts) -> Component:
    name, version, supplier = get_text_fields(package, "name", "versionInfo", "supplier")
    return Component(
        name,
        version if version not in _EMPTY_VALUES else "",
        _find_purl(package),
        tuple(_iter_licenses(package)),
        supplier not in _EMPTY_VALUES,
        read_spdx_source(package, "sourceInfo"),
    )


def _iter_licenses(package: Facts) -> Iterator[str]:
    """Yield the concluded license, or else the declared one, which is the field Syft fills in."""
    for license_text in get_text_fields(package, "licenseConcluded", "licenseDeclared"):
        if license_text not in _EMPTY_VALUES:
            yield license_text
            return


def _find_purl(package: Facts) -> str:
    return next(
        (
            get_text(reference, "referenceLocator")
            for reference in iter_objects(as_list(package.get("externalRefs")))
            if reference.get("referenceType") == "purl"
        ),
        "",
    )
