"""Reader for CycloneDX 1.2 to 1.7 in JSON and XML (`schema/bom-1.*.schema.json`, `bom-1.*.xsd`)."""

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


def recognizes(document: Json) -> bool:
    """Return whether the document is a CycloneDX BOM, with or without components."""
    return as_mapping(document).get("bomFormat") == "CycloneDX"


def read(document: Json) -> Bom:
    """Parse the BOM, excluding the root component and components of type `file`."""
    bom = as_mapping(document)
    root_component = as_mapping(as_mapping(bom.get("metadata")).get("component"))
    all_components = [*components_of(bom), *components_of(root_component)]
    non_files = [entry for entry in all_components if entry.get("type") != "file"]
    delivered = [entry for entry in non_files if entry.get("scope") != "excluded"]
    return Bom(
        "cyclonedx",
        text(bom, "specVersion"),
        [_component(entry) for entry in delivered],
        sum(len(as_list(entry.get("dependsOn"))) for entry in objects(bom.get("dependencies"))),
        len(non_files) - len(delivered),
        len(as_list(bom.get("vulnerabilities"))),
        text(root_component, "name"),
        digest_in_purl(text(root_component, "purl"))
        or digests_in([f"@{text(root_component, 'version')}", text(root_component, "name")]),
    )


def components_of(parent: Facts, levels: int = _DEEPEST) -> Iterator[Facts]:
    """Yield the components of a BOM or component, including nested ones."""
    for component in objects(parent.get("components")) if levels else ():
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
    for entry in objects(component.get("licenses")):
        license_text = (
            text(entry, "expression")
            or text(entry, "license", "id")
            or text(entry, "license", "name")
        )
        if license_text:
            yield license_text


def from_xml(root: Element) -> Json:
    """Convert the XML form to the JSON form. Only the fields that Gatehouse reads are converted."""
    metadata = root.first("metadata")
    return {
        "bomFormat": "CycloneDX",
        "specVersion": root.namespace.removeprefix(NAMESPACE),
        "metadata": {"component": _component_in_xml(metadata.first("component"))},
        "components": _components_in_xml(root),
        "dependencies": [
            {
                "ref": dependency.attributes.get("ref", ""),
                "dependsOn": [child.name for child in dependency.children],
            }
            for dependency in root.first("dependencies").children
        ],
        "vulnerabilities": [
            *map(_flaw, root.first("vulnerabilities").children),
            *_flaws_beside(root.first("components"), _DEEPEST),
        ],
    }


def _components_in_xml(parent: Element, levels: int = _DEEPEST) -> list[Json]:
    if not levels:
        return []
    return [
        _component_in_xml(child, levels) for child in parent.first("components").each("component")
    ]


def _component_in_xml(component: Element, levels: int = _DEEPEST) -> dict[str, Json]:
    names = ("group", "name", "version", "purl", "scope", "publisher")
    license_elements = component.first("licenses").children
    return {
        **{name: component.said(name) for name in names},
        "type": component.attributes.get("type", ""),
        "bom-ref": component.attributes.get("bom-ref", ""),
        "supplier": component.said("supplier", "name"),
        "licenses": [
            {"expression": element.text.strip()}
            if element.name == "expression"
            else {"license": {"id": element.said("id"), "name": element.said("name")}}
            for element in license_elements
        ],
        "components": _components_in_xml(component, levels - 1),
    }


def _flaws_beside(components: Element, levels: int) -> Iterator[Json]:
    """Yield the vulnerabilities nested in components, as the extension for CycloneDX 1.2 lists them."""
    for component in components.children if levels else ():
        yield from map(_flaw, component.first("vulnerabilities").children)
        yield from _flaws_beside(component.first("components"), levels - 1)


def _flaw(vulnerability: Element) -> Json:
    affected = [target.said("ref") for target in vulnerability.first("affects").children]
    if "ref" in vulnerability.attributes:
        affected.append(vulnerability.attributes["ref"])
    return {
        "id": vulnerability.said("id"),
        "ratings": [
            {
                "severity": rating.said("severity"),
                "score": rating.said("score") or rating.said("score", "base"),
                "method": rating.said("method"),
            }
            for rating in vulnerability.first("ratings").children
        ],
        "affects": [{"ref": ref} for ref in affected],
        "references": [
            {"id": reference.said("id")} for reference in vulnerability.first("references").children
        ],
        "analysis": {
            "state": vulnerability.said("analysis", "state"),
            "justification": vulnerability.said("analysis", "justification"),
            "detail": vulnerability.said("analysis", "detail"),
        },
    }
