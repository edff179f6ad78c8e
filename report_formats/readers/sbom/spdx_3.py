"""Reader for SPDX 3.0 JSON-LD. The standard context fixes all names, so none need to be resolved."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.image_digests import extract_purl_digests
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts
from report_formats.readers.sbom.base import Bom, Component
from report_formats.readers.source_packages import read_spdx_source

_CONTEXT: Final = "https://spdx.org/rdf/3."
_LICENSE_URL_PREFIX: Final = "https://spdx.org/licenses/"
_SBOM_TOOL_ROOT: Final = "SPDXRef-RootPackage"
_PLACEHOLDER: Final = re.compile(r"NoAssertion|NoneLicense|^(?:NOASSERTION|NONE)$")
_PACKAGE_TYPES: Final = frozenset({"software_Package", "ai_AIPackage", "dataset_DatasetPackage"})


def recognizes(document: Json) -> bool:
    """Return whether the document has a graph and an SPDX context."""
    fields = as_mapping(document)
    return "@graph" in fields and "spdx" in str(fields.get("@context"))


def read(document: Json) -> Bom:
    """Parse the graph, excluding the root package."""
    fields = as_mapping(document)
    contexts = as_list(fields.get("@context")) or [fields.get("@context")]
    if not all(get_text(context).startswith(_CONTEXT) for context in contexts):
        raise EvidenceRejected(
            "The document uses a custom @context. Export it with the standard SPDX 3 context."
        )
    elements = list(iter_objects(fields.get("@graph")))
    roots = {
        root
        for element in elements
        if get_text(element, "type") in {"SpdxDocument", "software_Sbom"}
        for root in get_text_list(element.get("rootElement"))
    } or {_SBOM_TOOL_ROOT}
    packages = [element for element in elements if get_text(element, "type") in _PACKAGE_TYPES]
    described_packages = [package for package in packages if get_text(package, "spdxId") in roots]
    components = (
        [package for package in packages if package not in described_packages]
        if len(described_packages) == 1
        else packages
    )
    root_package = described_packages[0] if len(described_packages) == 1 else {}
    by_id = {get_text(element, "spdxId"): element for element in elements}
    licenses = _collect_licenses(elements, by_id)
    root = _parse_component(root_package, licenses, by_id)
    return Bom(
        "spdx",
        get_text(contexts[0]).removeprefix("https://spdx.org/rdf/").partition("/")[0],
        [_parse_component(package, licenses, by_id) for package in components],
        sum(_get_relationship_type(element) in {"dependson", "contains"} for element in elements),
        name=get_text(root_package, "name"),
        about=extract_purl_digests(root.purl),
        root=root,
    )


def _parse_component(
    package: Facts, licenses: Mapping[str, Mapping[str, Sequence[str]]], by_id: Mapping[str, Facts]
) -> Component:
    by_relationship = licenses.get(get_text(package, "spdxId"), {})
    return Component(
        get_text(package, "name"),
        get_text(package, "software_packageVersion"),
        get_text(package, "software_packageUrl") or _find_purl(package, by_id),
        tuple(
            by_relationship.get("hasconcludedlicense")
            or by_relationship.get("hasdeclaredlicense")
            or ()
        ),
        bool(package.get("suppliedBy")),
        read_spdx_source(package, "software_sourceInfo"),
    )


def _get_relationship_type(element: Facts) -> str:
    """Return the type in lowercase. Microsoft's sbom-tool writes `dependsOn` as `DEPENDS_ON`."""
    return get_text(element, "relationshipType").replace("_", "").lower()


def _find_purl(package: Facts, by_id: Mapping[str, Facts]) -> str:
    for entry in as_list(package.get("externalIdentifier")):
        identifier = by_id.get(entry) if isinstance(entry, str) else entry
        if get_text(identifier, "externalIdentifierType") in {"packageUrl", "purl"}:
            return get_text(identifier, "identifier")
    return ""


def _get_license(target: str, element: Facts) -> str:
    """Return the license that a relationship points to. sbom-tool states it as an element's name."""
    if expression := get_text(element, "simplelicensing_licenseExpression"):
        return expression
    if get_text(element, "type") in {"Element", "AnyLicenseInfo"}:
        return get_text(element, "name") or target
    return target.removeprefix(_LICENSE_URL_PREFIX)


def _collect_licenses(
    elements: Sequence[Facts], by_id: Mapping[str, Facts]
) -> Mapping[str, Mapping[str, Sequence[str]]]:
    """Return license expressions by package ID and relationship type."""
    licenses: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for element in elements:
        kind = _get_relationship_type(element)
        if kind not in {"hasconcludedlicense", "hasdeclaredlicense"}:
            continue
        for target in get_text_list(element.get("to")):
            expression = _get_license(target, by_id.get(target, {}))
            if not _PLACEHOLDER.search(expression):
                licenses[get_text(element, "from")][kind].append(expression)
    return licenses
