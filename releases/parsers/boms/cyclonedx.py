"""CycloneDX 1.2 to 1.7, in JSON and in XML (`schema/bom-1.*.schema.json`, `bom-1.*.xsd`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.boms.port import Bom, Component
from releases.parsers.image_names import digest_in_purl, digests_in
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts_of
from releases.parsers.xml_tree import Element

_DEEPEST: Final = 32
NAMESPACE: Final = "http://cyclonedx.org/schema/bom/"


def recognises(document: Json) -> bool:
    """Return whether it is a BOM, with components or without."""
    return as_mapping(document).get("bomFormat") == "CycloneDX"


def read(document: Json) -> Bom:
    """Return what is in the BOM, without the software that it describes and without files."""
    members = as_mapping(document)
    described = as_mapping(as_mapping(members.get("metadata")).get("component"))
    every = [*components_of(members), *components_of(described)]
    listed = [each for each in every if each.get("type") != "file"]
    delivered = [each for each in listed if each.get("scope") != "excluded"]
    return Bom(
        "cyclonedx",
        text(members, "specVersion"),
        [_component(each) for each in delivered],
        sum(len(as_list(each.get("dependsOn"))) for each in objects(members.get("dependencies"))),
        len(listed) - len(delivered),
        len(as_list(members.get("vulnerabilities"))),
        text(described, "name"),
        digest_in_purl(text(described, "purl"))
        or digests_in([f"@{text(described, 'version')}", text(described, "name")]),
    )


def components_of(of: Facts, levels: int = _DEEPEST) -> Iterator[Facts]:
    """Yield its components, and theirs."""
    for component in objects(of.get("components")) if levels else ():
        yield component
        if "components" in component:
            yield from components_of(component, levels - 1)


def _component(component: Facts) -> Component:
    group, name, version, purl = texts_of(component, "group", "name", "version", "purl")
    return Component(
        f"{group}/{name}" if group else name,
        version,
        purl,
        tuple(_licenses(component)),
        bool(
            component.get("supplier") or component.get("publisher") or component.get("manufacturer")
        ),
    )


def _licenses(component: Facts) -> Iterator[str]:
    for each in objects(component.get("licenses")):
        said = (
            text(each, "expression") or text(each, "license", "id") or text(each, "license", "name")
        )
        if said:
            yield said


def from_xml(root: Element) -> Json:
    """Return the same document as its JSON, as far as it is read here."""
    metadata = root.first("metadata")
    return {
        "bomFormat": "CycloneDX",
        "specVersion": root.namespace.removeprefix(NAMESPACE),
        "metadata": {"component": _component_in_xml(metadata.first("component"))},
        "components": _components_in_xml(root),
        "dependencies": [
            {
                "ref": each.attributes.get("ref", ""),
                "dependsOn": [one.name for one in each.children],
            }
            for each in root.first("dependencies").children
        ],
        "vulnerabilities": [
            *map(_flaw, root.first("vulnerabilities").children),
            *_flaws_beside(root.first("components"), _DEEPEST),
        ],
    }


def _components_in_xml(of: Element, levels: int = _DEEPEST) -> list[Json]:
    if not levels:
        return []
    return [_component_in_xml(each, levels) for each in of.first("components").each("component")]


def _component_in_xml(component: Element, levels: int = _DEEPEST) -> dict[str, Json]:
    names = ("group", "name", "version", "purl", "scope", "publisher")
    stated = component.first("licenses").children
    return {
        **{name: component.said(name) for name in names},
        "type": component.attributes.get("type", ""),
        "bom-ref": component.attributes.get("bom-ref", ""),
        "supplier": component.said("supplier", "name"),
        "licenses": [
            {"expression": each.text.strip()}
            if each.name == "expression"
            else {"license": {"id": each.said("id"), "name": each.said("name")}}
            for each in stated
        ],
        "components": _components_in_xml(component, levels - 1),
    }


def _flaws_beside(components: Element, levels: int) -> Iterator[Json]:
    """Yield the flaws that stand in each component, as the extension for version 1.2 had it."""
    for component in components.children if levels else ():
        yield from map(_flaw, component.first("vulnerabilities").children)
        yield from _flaws_beside(component.first("components"), levels - 1)


def _flaw(flaw: Element) -> Json:
    affected = [each.said("ref") for each in flaw.first("affects").children]
    if "ref" in flaw.attributes:
        affected.append(flaw.attributes["ref"])
    return {
        "id": flaw.said("id"),
        "ratings": [
            {
                "severity": each.said("severity"),
                "score": each.said("score") or each.said("score", "base"),
                "method": each.said("method"),
            }
            for each in flaw.first("ratings").children
        ],
        "affects": [{"ref": each} for each in affected],
        "references": [{"id": each.said("id")} for each in flaw.first("references").children],
        "analysis": {
            "state": flaw.said("analysis", "state"),
            "justification": flaw.said("analysis", "justification"),
            "detail": flaw.said("analysis", "detail"),
        },
    }
