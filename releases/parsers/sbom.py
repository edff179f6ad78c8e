"""Parser for software bills of materials (SBOMs): components and their licenses."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.boms import cyclonedx, is_bom, read_bom
from releases.parsers.boms.port import Bom, Component
from releases.parsers.bounded_read import clip
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.image_names import repository_of
from releases.parsers.kind import Kind, as_list, as_mapping, name_of_all, summaries, summed, worst
from releases.parsers.licenses import NOT_STATED, expression_of, ids_in, is_known
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset

LARGEST: Final = 32 * 1024 * 1024
MOST_COMPONENTS: Final = 50_000
MOST_EXPRESSIONS: Final = 2_000
_NAMED: Final = 50
_LISTED: Final = 500
_LONGEST: Final = 200
_SUSPICIOUSLY_FEW: Final = 3
_COUNTS: Final = (
    "components", "without_version", "without_purl", "without_license", "suppliers_missing",
    "dependencies", "excluded",
)  # fmt: skip


class Sbom(Kind):
    """The `sbom` evidence kind: components, licenses and counts of missing metadata."""

    kind = "sbom"
    version = "2"
    title = "Software bill of materials"
    report = "software bill of materials"
    hint = "SBOM: CycloneDX, SPDX or Syft"
    facts = {
        "format": "cyclonedx, spdx or syft",
        "spec_version": "version of the SBOM format",
        "components": "number of components",
        "without_version": "number of components without a version",
        "without_purl": "number of components without a package URL",
        "without_license": "number of components without a license",
        "suppliers_missing": "number of components without a supplier",
        "dependencies": "number of dependency relationships; 0 for a flat list",
        "excluded": "number of components that are not shipped",
        "licenses": "number of components by SPDX license ID",
        "unlicensed": "names of components without a license",
        "unknown_licenses": "licenses that are not on the SPDX list",
        "expressions": "each distinct license expression, with its components",
    }
    presets = (
        Preset(
            "licences",
            "No components licensed under {deny}",
            asks={"deny": ("AGPL-*", "SSPL-1.0")},
            more={"licenses": {"deny": "{deny}"}},
        ),
        Preset(
            "known-components",
            "Every component has a version and a package URL",
            "evidence.without_version == 0 && evidence.without_purl == 0",
        ),
    )
    first_facts = ("components", "without_license", "without_version", "dependencies")
    predicate_types = ("https://cyclonedx.org/bom", "https://spdx.dev/Document")
    facts_for_rules = ("licenses",)

    def looks_like(self, look: Look) -> bool:
        """Match an SBOM. A BOM with vulnerabilities but no components is a vulnerability report."""
        if look.root:
            return look.namespace.startswith(cyclonedx.NAMESPACE)
        has_only_vulnerabilities = (
            "vulnerabilities" in look.members and "components" not in look.members
        )
        return is_bom(look.document) and not has_only_vulnerabilities

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_document(
            stream, limit=min(limit, LARGEST), from_xml={"bom": cyclonedx.from_xml}
        )
        bom = read_bom(document)
        if bom is None:
            raise EvidenceRejected(
                "The SBOM format is not supported. Upload CycloneDX (JSON or XML), SPDX 2 or 3 "
                "(JSON), or Syft JSON."
            )
        if len(bom.components) > MOST_COMPONENTS:
            raise EvidenceRejected(f"The SBOM has more than {MOST_COMPONENTS:,} components.")
        facts = _facts(bom)
        outcome = EvidenceOutcome.PASS if facts["components"] else EvidenceOutcome.INCONCLUSIVE
        return Parsed(
            outcome,
            facts,
            _summary(bom, facts),
            clip(bom.name, _LONGEST),
            about=bom.about,
            subjects=(repository_of(bom.name),) if bom.name else (),
            also=("vulnerabilities",) if bom.vulnerabilities else (),
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the SBOMs. A component that appears in several of them counts each time."""
        facts = summed(reports, _COUNTS)
        license_counts = [
            Parsed(report.outcome, as_mapping(report.facts["licenses"]), "") for report in reports
        ]
        facts["licenses"] = summed(
            license_counts, {name for report in license_counts for name in report.facts}
        )
        for name in ("unlicensed", "unknown_licenses"):
            values = (value for report in reports for value in as_list(report.facts[name]))
            facts[name] = list(dict.fromkeys(map(str, values)))[:_LISTED]
        facts["expressions"] = _merged(
            as_mapping(value)
            for report in reports
            for value in as_list(report.facts["expressions"])
        )
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _facts(bom: Bom) -> dict[str, Json]:
    components = list(
        {component.label: component for component in bom.components if component.label}.values()
    )
    by_expression: dict[str, list[Component]] = defaultdict(list)
    for component in components:
        by_expression[expression_of(component.licenses)].append(component)
    if len(by_expression) > MOST_EXPRESSIONS:
        raise EvidenceRejected(
            f"The SBOM has more than {MOST_EXPRESSIONS:,} distinct license expressions."
        )
    ids = Counter[str]()
    for expression, group in by_expression.items():
        if expression != NOT_STATED:
            ids.update(dict.fromkeys(ids_in(expression), len(group)))
    unlicensed = by_expression.get(NOT_STATED, [])
    return {
        "format": bom.format,
        "spec_version": clip(bom.spec_version, 40),
        "components": len(components),
        "without_version": sum(not component.version for component in components),
        "without_purl": sum(not component.purl for component in components),
        "without_license": len(unlicensed),
        "suppliers_missing": sum(not component.has_supplier for component in components),
        "dependencies": bom.dependencies,
        "excluded": bom.excluded,
        "licenses": dict(ids.most_common(_LISTED)),
        "unlicensed": [clip(component.label, _LONGEST) for component in unlicensed[:_LISTED]],
        "unknown_licenses": sorted(license_id for license_id in ids if not is_known(license_id))[
            :_LISTED
        ],
        "expressions": [
            {
                "expression": expression,
                "components": len(group),
                "packages": [clip(component.label, _LONGEST) for component in group[:_NAMED]],
            }
            for expression, group in sorted(by_expression.items())
        ],
    }


def _merged(expressions: Iterable[Facts]) -> list[Json]:
    """Merge entries with the same license expression."""
    counts = Counter[str]()
    packages: dict[str, list[Json]] = defaultdict(list)
    for expression in expressions:
        name, number = str(expression["expression"]), expression["components"]
        counts[name] += number if isinstance(number, int) else 0
        packages[name] += as_list(expression["packages"])
    return [
        {"expression": name, "components": counts[name], "packages": packages[name]}
        for name in sorted(counts)
    ]


def _summary(bom: Bom, facts: Facts) -> str:
    count = facts["components"]
    if not count:
        summary = "The SBOM lists no components."
    elif count == 1:
        summary = "1 component."
    else:
        summary = f"{count} components."
    if facts["without_license"]:
        verb = "has" if facts["without_license"] == 1 else "have"
        summary += f" {facts['without_license']} of them {verb} no license."
    if count and bom.about and len(bom.components) <= _SUSPICIOUSLY_FEW:
        summary += " That is unusually few for an image. Check that the right image was scanned."
    if bom.vulnerabilities:
        vulnerability_count = (
            "1 vulnerability"
            if bom.vulnerabilities == 1
            else f"{bom.vulnerabilities} vulnerabilities"
        )
        summary += (
            f" The SBOM also lists {vulnerability_count}. For gates to check vulnerabilities, "
            "upload the same file as kind vulnerabilities."
        )
    return summary
