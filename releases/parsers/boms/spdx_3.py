"""SPDX 3.0 in JSON-LD. With SPDX's own context the names are fixed, so that nothing has to be resolved."""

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


def recognises(document: Json) -> bool:
    """Return whether it has a graph and names SPDX in its context."""
    members = as_mapping(document)
    return "@graph" in members and "spdx" in str(members.get("@context"))


def read(document: Json) -> Bom:
    """Return what is in the graph, without what it describes."""
    members = as_mapping(document)
    if not text(members, "@context").startswith(_CONTEXT):
        raise EvidenceRejected(
            "The document has another @context than SPDX's own, so that its names could mean anything."
        )
    elements = list(objects(members.get("@graph")))
    roots = {
        root
        for each in elements
        if text(each, "type") in {"SpdxDocument", "software_Sbom"}
        for root in texts(each.get("rootElement"))
    }
    packages = [each for each in elements if text(each, "type") in _PACKAGES]
    about = [each for each in packages if text(each, "spdxId") in roots]
    inside = [each for each in packages if each not in about] if len(about) == 1 else packages
    whole = about[0] if len(about) == 1 else {}
    licenses = _licenses(elements)
    return Bom(
        "spdx",
        text(members, "@context").removeprefix("https://spdx.org/rdf/").partition("/")[0],
        [_component(each, licenses) for each in inside],
        sum(text(each, "relationshipType") in {"dependsOn", "contains"} for each in elements),
        name=text(whole, "name"),
        about=digest_in_purl(text(whole, "software_packageUrl")),
    )


def _component(package: Facts, licenses: Mapping[str, Mapping[str, Sequence[str]]]) -> Component:
    stated = licenses.get(text(package, "spdxId"), {})
    return Component(
        text(package, "name"),
        text(package, "software_packageVersion"),
        text(package, "software_packageUrl"),
        tuple(stated.get("hasConcludedLicense") or stated.get("hasDeclaredLicense") or ()),
        bool(package.get("suppliedBy")),
    )


def _licenses(elements: Sequence[Facts]) -> Mapping[str, Mapping[str, Sequence[str]]]:
    """Return package → relationship → expressions."""
    written = {
        text(each, "spdxId"): text(each, "simplelicensing_licenseExpression")
        for each in elements
        if "simplelicensing_licenseExpression" in each
    }
    found: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for each in elements:
        kind = text(each, "relationshipType")
        if kind not in {"hasConcludedLicense", "hasDeclaredLicense"}:
            continue
        for to in texts(each.get("to")):
            said = written.get(to) or to.removeprefix(_LICENSES)
            # `NoAssertionLicense` and `NoneLicense` are elements of SPDX itself.
            if "NoAssertion" not in said and "NoneLicense" not in said:
                found[text(each, "from")][kind].append(said)
    return found
