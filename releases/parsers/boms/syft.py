"""Reader for Syft's native JSON: `syft -o json` (`syft/format/syftjson/model`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.boms.port import Bom, Component
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts, texts_of

_NEEDS: Final = "dependency-of"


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
        text(fields, "schema", "version"),
        [_component(artifact) for artifact in objects(fields.get("artifacts"))],
        sum(
            relationship.get("type") == _NEEDS
            for relationship in objects(fields.get("artifactRelationships"))
        ),
        name=text(source, "name"),
        about=digests_in([*texts(image.get("repoDigests")), f"@{text(image, 'manifestDigest')}"]),
    )


def _component(artifact: Facts) -> Component:
    name, version, purl = texts_of(artifact, "name", "version", "purl")
    return Component(name, version, purl, tuple(_licenses(artifact)))


def _licenses(artifact: Facts) -> Iterator[str]:
    """Yield the package's licenses. Before schema 9 they were plain strings."""
    for entry in as_list(artifact.get("licenses")):
        license_text = (
            entry
            if isinstance(entry, str)
            else text(entry, "spdxExpression") or text(entry, "value")
        )
        if license_text:
            yield license_text
