"""Reader for SPDX 2.2 and 2.3 JSON (`schemas/spdx-schema.json`), including GitHub's wrapped export."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests, extract_purl_digests
from report_formats.facts.licenses import build_license_expression, find_spdx_ids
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
_HASHED_LICENSE_ID: Final = re.compile(r"LicenseRef-[0-9a-f]{12,}(?![\w.-])")
_TRIVY_GROUP_ID: Final = re.compile(r"SPDXRef-(?:Application|OperatingSystem)-[0-9a-f]{12,16}")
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
    license_names = _read_license_names(fields)
    return Bom(
        "spdx",
        get_text(fields, "spdxVersion").removeprefix("SPDX-"),
        [_parse_component(package, license_names) for package in components],
        sum(
            get_text(relation, "relationshipType") in _DEPENDENCY_RELATIONSHIPS
            for relation in relations
        ),
        name=get_text(root_package, "name") or get_text(fields, "name"),
        about=_get_image_digests(root_package),
        root=_parse_component(root_package, license_names),
        image_id=_get_trivy_property(root_package, "ImageID"),
    )


def _get_image_digests(root: Facts) -> tuple[str, ...]:
    # Syft's version of a scanned file is the file's hash.
    version = "" if root.get("primaryPackagePurpose") == "FILE" else get_text(root, "versionInfo")
    return extract_purl_digests(_find_purl(root)) or extract_image_digests([f"@{version}"])


def _get_trivy_property(package: Facts, name: str) -> str:
    """Read `Name: value` from an annotation, or from an attribution text in older versions."""
    texts = [get_text(entry, "comment") for entry in iter_objects(package.get("annotations"))]
    texts += get_text_list(package.get("attributionTexts"))
    return dict(text.partition(": ")[::2] for text in texts).get(name, "")


def _unwrap_document(document: Json) -> Facts:
    fields = as_mapping(document)
    return as_mapping(fields.get("sbom")) or fields


def _parse_component(package: Facts, license_names: Mapping[str, str]) -> Component:
    name, version, supplier = get_text_fields(package, "name", "versionInfo", "supplier")
    purl, licenses = _find_purl(package), tuple(_iter_licenses(package, license_names))
    return Component(
        name,
        version if version not in _EMPTY_VALUES else "",
        purl,
        licenses,
        supplier not in _EMPTY_VALUES,
        read_spdx_source(package, "sourceInfo"),
        not purl and not licenses and _is_group(package),
    )


def _is_group(package: Facts) -> bool:
    purpose, spdx_id = get_text_fields(package, "primaryPackagePurpose", "SPDXID")
    return purpose.replace("_", "-") == "OPERATING-SYSTEM" or bool(
        _get_trivy_property(package, "Class") or _TRIVY_GROUP_ID.fullmatch(spdx_id)
    )


def _read_license_names(document: Facts) -> Mapping[str, str]:
    """Return the recognized licenses among those that the document defines, by their ID in it."""
    return {
        get_text(entry, "licenseId"): build_license_expression((name,))
        for entry in iter_objects(document.get("hasExtractedLicensingInfos"))
        for name in get_text_fields(entry, "extractedText", "name")
        if find_spdx_ids(name)
    }


def _iter_licenses(package: Facts, license_names: Mapping[str, str]) -> Iterator[str]:
    """Yield the concluded license, or else the declared one, which is the field Syft fills in."""
    for license_text in get_text_fields(package, "licenseConcluded", "licenseDeclared"):
        if license_text not in _EMPTY_VALUES:
            yield _HASHED_LICENSE_ID.sub(
                lambda match: license_names.get(match[0], match[0]), license_text
            )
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
