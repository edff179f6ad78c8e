"""Reader for Syft's native JSON: `syft -o json` (`syft/format/syftjson/model`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests
from report_formats.facts.platforms import Platform, build_digest_markers, parse_platform
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_fields,
    get_text_list,
    iter_objects,
)
from report_formats.port import Facts
from report_formats.readers.sbom.base import Bom, Component
from report_formats.readers.source_packages import read_syft_source

_DEPENDENCY_RELATIONSHIP: Final = "dependency-of"


def recognizes(document: Json) -> bool:
    """Return whether the document has Syft's top-level fields and is not a Grype report."""
    fields = as_mapping(document)
    return {"artifacts", "source", "descriptor"} <= fields.keys() and "matches" not in fields


def read(document: Json) -> Bom:
    """Parse the packages that Syft found."""
    fields = as_mapping(document)
    source = as_mapping(fields.get("source"))
    image = as_mapping(source.get("metadata")) or as_mapping(source.get("target"))
    return Bom(
        "syft",
        get_text(fields, "schema", "version"),
        [_parse_component(artifact) for artifact in iter_objects(fields.get("artifacts"))],
        sum(
            relationship.get("type") == _DEPENDENCY_RELATIONSHIP
            for relationship in iter_objects(fields.get("artifactRelationships"))
        ),
        name=get_text(source, "name"),
        about=extract_image_digests(
            [*get_text_list(image.get("repoDigests")), f"@{get_text(image, 'manifestDigest')}"]
        ),
        platform=read_platform(image),
        names_system=bool(fields.get("distro")),
    )


def read_platform(image: Facts) -> Platform:
    """Read the image metadata that Syft and Grype share."""
    names = get_text_fields(image, "os", "architecture", "architectureVariant")
    return parse_platform(*names) | build_digest_markers("image", [get_text(image, "imageID")])


def _parse_component(artifact: Facts) -> Component:
    name, version, purl = get_text_fields(artifact, "name", "version", "purl")
    source = read_syft_source(as_mapping(artifact.get("metadata")))
    return Component(name, version, purl, tuple(_iter_licenses(artifact)), source=source)


def _iter_licenses(artifact: Facts) -> Iterator[str]:
    """Yield the package's licenses. Before schema 9 they were plain strings."""
    for entry in as_list(artifact.get("licenses")):
        license_text = (
            entry
            if isinstance(entry, str)
            else get_text(entry, "spdxExpression") or get_text(entry, "value")
        )
        if license_text:
            yield license_text
