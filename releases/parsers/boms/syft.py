"""Syft's own JSON: `syft -o json` (`syft/format/syftjson/model`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.boms.port import Bom, Component
from releases.parsers.image_names import digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts, texts_of

_NEEDS: Final = "dependency-of"


def recognises(document: Json) -> bool:
    """Return whether it has artifacts and says what they were found in."""
    members = as_mapping(document)
    return {"artifacts", "source", "descriptor"} <= members.keys() and "matches" not in members


def read(document: Json) -> Bom:
    """Return the packages that Syft found."""
    members = as_mapping(document)
    source = as_mapping(members.get("source"))
    of_image = as_mapping(source.get("metadata")) or as_mapping(source.get("target"))
    return Bom(
        "syft",
        text(members, "schema", "version"),
        [_component(each) for each in objects(members.get("artifacts"))],
        sum(each.get("type") == _NEEDS for each in objects(members.get("artifactRelationships"))),
        name=text(source, "name"),
        about=digests_in(
            [*texts(of_image.get("repoDigests")), f"@{text(of_image, 'manifestDigest')}"]
        ),
    )


def _component(artifact: Facts) -> Component:
    name, version, purl = texts_of(artifact, "name", "version", "purl")
    return Component(name, version, purl, tuple(_licenses(artifact)))


def _licenses(artifact: Facts) -> Iterator[str]:
    """Yield each; before schema 9 they were texts."""
    for each in as_list(artifact.get("licenses")):
        said = (
            each if isinstance(each, str) else text(each, "spdxExpression") or text(each, "value")
        )
        if said:
            yield said
