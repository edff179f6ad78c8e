"""Reader for SPDX 3.0 JSON-LD. The standard context fixes all names, so none need to be resolved."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Final

from common.canonical import Json
from releases.parsers.boms.port import Bom, Component
from releases.parsers.errors import EvidenceRejected
from releases.parsers.image_names import digest_in_purl
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text, texts

_CONTEXT: Final = "https://spdx.org/rdf/3."
_LICENSES: Final = "https://spdx.org/licenses/"
_PACKAGES: Final = frozenset({"software_Package", "ai_AIPackage", "dataset_DatasetPackage"})


def recognizes(document: Json) -> bool:
    """Return whether the document has a graph and an SPDX context."""
    fields = as_mapping(document)
    return "@graph" in fields and "spdx" in str(fields.get("@context"))


def read(document: Json) -> Bom:
    """Parse the graph, excluding the root package."""
    fields = as_mapping(document)
    if not text(fields, "@context").startswith(_CONTEXT):
        raise EvidenceRejected(
            "The document uses a custom @context. Export it with the standard SPDX 3 context."
        )
    elements = list(objects(fields.get("@graph")))
    roots = {
        root
        for element in elements
        if text(element, "type") in {"SpdxDocument", "software_Sbom"}
        for root in texts(element.get("rootElement"))
    }
    packages = [element for element in elements if text(element, "type") in _PACKAGES]
    described_packages = [package for package in packages if text(package, "spdxId") in roots]
    components = (
        [package for package in packages if package not in described_packages]
        if len(described_packages) == 1
        else packages
    )
    root_package = described_packages[0] if len(described_packages) == 1 else {}
    licenses = _licenses(elements)
    return Bom(
        "spdx",
        text(fields, "@context").removeprefix("https://spdx.org/rdf/").partition("/")[0],
        [_component(package, licenses) for package in components],
        sum(text(element, "relationshipType") in {"dependsOn", "contains"} for element in elements),
        name=text(root_package, "name"),
        about=digest_in_purl(text(root_package, "software_packageUrl")),
    )


def _component(package: Facts, licenses: Mapping[str, Mapping[str, Sequence[str]]]) -> Component:
    by_relationship = licenses.get(text(package, "spdxId"), {})
    return Component(
        text(package, "name"),
        text(package, "software_packageVersion"),
        text(package, "software_packageUrl"),
        tuple(
            by_relationship.get("hasConcludedLicense")
            or by_relationship.get("hasDeclaredLicense")
            or ()
        ),
        bool(package.get("suppliedBy")),
    )


def _licenses(elements: Sequence[Facts]) -> Mapping[str, Mapping[str, Sequence[str]]]:
    """Return license expressions by package ID and relationship type."""
    expressions = {
        text(element, "spdxId"): text(element, "simplelicensing_licenseExpression")
        for element in elements
        if "simplelicensing_licenseExpression" in element
    }
    licenses: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for element in elements:
        kind = text(element, "relationshipType")
        if kind not in {"hasConcludedLicense", "hasDeclaredLicense"}:
            continue
        for target in texts(element.get("to")):
            expression = expressions.get(target) or target.removeprefix(_LICENSES)
            # `NoAssertionLicense` and `NoneLicense` are SPDX placeholders, not licenses.
            if "NoAssertion" not in expression and "NoneLicense" not in expression:
                licenses[text(element, "from")][kind].append(expression)
    return licenses
