"""Reader for CycloneDX 1.2 to 1.7 in JSON and XML (`schema/bom-1.*.schema.json`, `bom-1.*.xsd`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.image_digests import extract_image_digests, extract_purl_digests
from report_formats.facts.licenses import find_spdx_ids
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_fields, iter_objects
from report_formats.parsing.xml_tree import Element
from report_formats.port import Facts
from report_formats.readers.sbom.base import Bom, Component
from report_formats.readers.source_packages import read_syft_source, read_trivy_source

_MAX_DEPTH: Final = 32
_SOURCE_PROPERTIES: Final = (
    "aquasecurity:trivy:Src", "syft:metadata:source", "syft:metadata:originPackage",
    "syft:metadata:basepackage",
)  # fmt: skip
_ATTACHMENT_NAMES: Final = ("declared license file: ", "declared license of ")
"""How cyclonedx-python labels attached texts, which include files such as AUTHORS."""
_MAX_HEADING_LENGTH: Final = 200
NAMESPACE: Final = "http://cyclonedx.org/schema/bom/"


def recognizes(document: Json) -> bool:
    """Return whether the document is a CycloneDX BOM, with or without components."""
    return as_mapping(document).get("bomFormat") == "CycloneDX"


def read(document: Json) -> Bom:
    """Parse the BOM, excluding the root component and components of type `file`."""
    bom = as_mapping(document)
    root_component = as_mapping(as_mapping(bom.get("metadata")).get("component"))
    all_components = [*iter_components(bom), *iter_components(root_component)]
    non_files = [entry for entry in all_components if entry.get("type") != "file"]
    delivered = [entry for entry in non_files if entry.get("scope") != "excluded"]
    modules = (entry for entry in delivered if get_text(entry, "purl").startswith("pkg:golang/"))
    return Bom(
        "cyclonedx",
        get_text(bom, "specVersion"),
        [_parse_component(entry) for entry in delivered],
        sum(
            len(as_list(entry.get("dependsOn"))) for entry in iter_objects(bom.get("dependencies"))
        ),
        len(non_files) - len(delivered),
        len(as_list(bom.get("vulnerabilities"))),
        get_text(root_component, "name"),
        _get_image_digests(root_component),
        _parse_component(root_component),
        # An image without system packages shows its architecture only in its Go binaries.
        parse_platform(*{_get_property(entry, "syft:metadata:architecture") for entry in modules}),
        _get_property(root_component, "aquasecurity:trivy:ImageID"),
    )


def _get_image_digests(root: Facts) -> tuple[str, ...]:
    if root.get("type") == "file":  # Syft's version of a scanned file is the file's hash.
        return ()
    purl, version, name = get_text_fields(root, "purl", "version", "name")
    return extract_purl_digests(purl) or extract_image_digests([f"@{version}", name])


def _get_property(component: Facts, name: str) -> str:
    entries = iter_objects(component.get("properties"))
    return next((get_text(entry, "value") for entry in entries if entry.get("name") == name), "")


def iter_components(parent: Facts, levels: int = _MAX_DEPTH) -> Iterator[Facts]:
    """Yield the components of a BOM or component, including nested ones."""
    for component in iter_objects(parent.get("components")) if levels else ():
        yield component
        if "components" in component:
            yield from iter_components(component, levels - 1)


def _parse_component(component: Facts) -> Component:
    group, name, version, purl = get_text_fields(component, "group", "name", "version", "purl")
    return Component(
        f"{group}/{name}" if group else name,
        version,
        purl,
        tuple(_iter_licenses(component)),
        bool(
            component.get("supplier") or component.get("publisher") or component.get("manufacturer")
        ),
        _read_source(component) if "properties" in component else "",
        not purl and not component.get("licenses") and _is_group(component),
    )


def _is_group(component: Facts) -> bool:
    return component.get("type") == "operating-system" or bool(
        _get_property(component, "aquasecurity:trivy:Class")
    )


def _read_source(component: Facts) -> str:
    fields = {
        name.rpartition(":")[2]: entry.get("value")
        for entry in iter_objects(component.get("properties"))
        if isinstance(name := entry.get("name"), str) and name.startswith(_SOURCE_PROPERTIES)
    }
    return read_trivy_source(fields) or read_syft_source(fields) if fields else ""


def _iter_licenses(component: Facts) -> Iterator[str]:
    for entry in iter_objects(component.get("licenses")):
        license_text = (
            get_text(entry, "expression")
            or get_text(entry, "license", "id")
            or get_text(entry, "license", "name")
        )
        if license_text.startswith(_ATTACHMENT_NAMES):
            content = get_text(entry, "license", "text", "content").strip()[:_MAX_HEADING_LENGTH]
            if find_spdx_ids(content):
                yield content
        elif license_text:
            yield license_text


def from_xml(root: Element) -> Json:
    """Convert the XML form to the JSON form. Only the fields that Gatehouse reads are converted."""
    metadata = root.first("metadata")
    return {
        "bomFormat": "CycloneDX",
        "specVersion": root.namespace.removeprefix(NAMESPACE),
        "metadata": {
            "component": _convert_xml_component(metadata.first("component")),
            "tools": [
                {"name": tool.find_text("name")}
                for child in metadata.first("tools").children
                for tool in ([child] if child.name == "tool" else child.children)
            ],
        },
        "components": _convert_xml_components(root),
        "dependencies": [
            {
                "ref": dependency.attributes.get("ref", ""),
                "dependsOn": [child.name for child in dependency.children],
            }
            for dependency in root.first("dependencies").children
        ],
        "vulnerabilities": [
            *map(_convert_xml_vulnerability, root.first("vulnerabilities").children),
            *_iter_nested_vulnerabilities(root.first("components"), _MAX_DEPTH),
        ],
    }


def _convert_xml_components(parent: Element, levels: int = _MAX_DEPTH) -> list[Json]:
    if not levels:
        return []
    return [
        _convert_xml_component(child, levels)
        for child in parent.first("components").iter_children("component")
    ]


def _convert_xml_component(component: Element, levels: int = _MAX_DEPTH) -> dict[str, Json]:
    names = ("group", "name", "version", "purl", "scope", "publisher")
    license_elements = component.first("licenses").children
    return {
        **{name: component.find_text(name) for name in names},
        "type": component.attributes.get("type", ""),
        "bom-ref": component.attributes.get("bom-ref", ""),
        "supplier": component.find_text("supplier", "name"),
        "licenses": [
            {"expression": element.text.strip()}
            if element.name == "expression"
            else {
                "license": {
                    "id": element.find_text("id"),
                    "name": element.find_text("name"),
                    "text": {"content": element.find_text("text")},
                }
            }
            for element in license_elements
        ],
        "properties": [
            {"name": element.attributes.get("name", ""), "value": element.text.strip()}
            for element in component.first("properties").children
        ],
        "components": _convert_xml_components(component, levels - 1),
    }


def _iter_nested_vulnerabilities(components: Element, levels: int) -> Iterator[Json]:
    """Yield the vulnerabilities nested in components, as the extension for CycloneDX 1.2 lists them."""
    for component in components.children if levels else ():
        yield from map(_convert_xml_vulnerability, component.first("vulnerabilities").children)
        yield from _iter_nested_vulnerabilities(component.first("components"), levels - 1)


def _convert_xml_vulnerability(vulnerability: Element) -> Json:
    affected = [target.find_text("ref") for target in vulnerability.first("affects").children]
    if "ref" in vulnerability.attributes:
        affected.append(vulnerability.attributes["ref"])
    return {
        "id": vulnerability.find_text("id"),
        "ratings": [
            {
                "severity": rating.find_text("severity"),
                "score": rating.find_text("score") or rating.find_text("score", "base"),
                "method": rating.find_text("method"),
                "vector": rating.find_text("vector"),
            }
            for rating in vulnerability.first("ratings").children
        ],
        "affects": [{"ref": ref} for ref in affected],
        "references": [
            {"id": reference.find_text("id")}
            for reference in vulnerability.first("references").children
        ],
        "analysis": {
            "state": vulnerability.find_text("analysis", "state"),
            "justification": vulnerability.find_text("analysis", "justification"),
            "detail": vulnerability.find_text("analysis", "detail"),
        },
    }
