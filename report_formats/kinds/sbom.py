"""Parser for software bills of materials (SBOMs): components and their licenses."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.image_digests import strip_tag_and_digest
from report_formats.facts.licenses import (
    NO_ASSERTION,
    build_license_expression,
    extract_license_ids,
    find_spdx_ids,
    get_preferred_id,
)
from report_formats.gate_presets import Preset
from report_formats.inventory import Inventory, ListedPackage
from report_formats.kind import (
    Kind,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_or_xml import read_document
from report_formats.port import Facts, Parsed
from report_formats.readers.sbom import cyclonedx, is_bom, read_bom
from report_formats.readers.sbom.base import Bom, Component
from report_formats.readers.vulnerabilities.cyclonedx import READER as CYCLONEDX_SCAN
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
MAX_COMPONENTS: Final = 50_000
MAX_EXPRESSIONS: Final = 2_000
_MAX_PACKAGES_PER_EXPRESSION: Final = 50
_MAX_LISTED_ITEMS: Final = 500
_MAX_NAME_LENGTH: Final = 200
_LOW_COMPONENT_COUNT: Final = 3
_COUNT_FACTS: Final = (
    "components", "without_version", "without_purl", "without_license", "suppliers_missing",
    "dependencies", "excluded",
)  # fmt: skip


class Sbom(Kind):
    """The `sbom` evidence kind: components, licenses and counts of missing metadata."""

    kind = "sbom"
    version = "4"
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
        "image_without_distribution": "true for an image that has no distribution; else absent",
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

    def looks_like(self, look: ReportPreview) -> bool:
        """Match an SBOM. A BOM with vulnerabilities but no components is a vulnerability report."""
        if look.root:
            return look.namespace.startswith(cyclonedx.NAMESPACE)
        has_only_vulnerabilities = (
            "vulnerabilities" in look.members and "components" not in look.members
        )
        return is_bom(look.document) and not has_only_vulnerabilities

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_document(
            stream, limit=min(limit, MAX_REPORT_BYTES), from_xml={"bom": cyclonedx.from_xml}
        )
        bom = read_bom(document)
        if bom is None:
            raise EvidenceRejected(
                "The SBOM format is not supported. Upload CycloneDX (JSON or XML), SPDX 2 or 3 "
                "(JSON), or Syft JSON."
            )
        if len(bom.components) > MAX_COMPONENTS:
            raise EvidenceRejected(f"The SBOM has more than {MAX_COMPONENTS:,} components.")
        facts = _build_facts(bom)
        if bom.is_image_without_distribution:
            facts["image_without_distribution"] = True
        outcome = EvidenceOutcome.PASS if facts["components"] else EvidenceOutcome.INCONCLUSIVE
        return Parsed(
            outcome,
            facts,
            _format_summary(bom, facts),
            truncate_line(bom.name, _MAX_NAME_LENGTH),
            about=bom.about,
            platform=bom.identify_platform(),
            subjects=(strip_tag_and_digest(bom.name),) if bom.name else (),
            also=("vulnerabilities",) if bom.vulnerabilities else (),
            inventory=Inventory(
                bom.list_packages(),
                CYCLONEDX_SCAN.read(document).list_findings() if bom.vulnerabilities else (),
            ),
        )

    def recover_inventory(self, facts: Facts) -> tuple[Inventory, bool]:
        """Return the components listed under license expressions. The labels may be truncated."""
        labels = [
            str(label)
            for expression in as_list(facts.get("expressions"))
            for label in as_list(as_mapping(expression).get("packages"))
        ]
        packages = []
        for label in labels:
            name, _, version = label.rpartition("@")
            is_whole = label.startswith("pkg:") or not name
            packages.append(
                ListedPackage(label, purl=label) if is_whole else ListedPackage(name, version)
            )
        return Inventory(packages), len(labels) == facts.get("components")

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Add up the SBOMs. A component that appears in several of them counts each time."""
        facts = sum_facts(reports, _COUNT_FACTS)
        license_counts = [
            Parsed(report.outcome, as_mapping(report.facts["licenses"]), "") for report in reports
        ]
        facts["licenses"] = sum_facts(
            license_counts, {name for report in license_counts for name in report.facts}
        )
        for name in ("unlicensed", "unknown_licenses"):
            values = (value for report in reports for value in as_list(report.facts[name]))
            facts[name] = list(dict.fromkeys(map(str, values)))[:_MAX_LISTED_ITEMS]
        facts["expressions"] = _merge_expressions(
            as_mapping(value)
            for report in reports
            for value in as_list(report.facts["expressions"])
        )
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]


def _build_facts(bom: Bom) -> dict[str, Json]:
    packages = (entry for entry in bom.components if entry.label and not entry.is_group)
    components = list({component.label: component for component in packages}.values())
    by_expression: dict[str, list[Component]] = defaultdict(list)
    for component in components:
        by_expression[build_license_expression(component.licenses)].append(component)
    if len(by_expression) > MAX_EXPRESSIONS:
        raise EvidenceRejected(
            f"The SBOM has more than {MAX_EXPRESSIONS:,} distinct license expressions."
        )
    ids = Counter[str]()
    for expression, group in by_expression.items():
        if expression != NO_ASSERTION:
            names = map(get_preferred_id, extract_license_ids(expression))
            ids.update(dict.fromkeys(names, len(group)))
    unlicensed = by_expression.get(NO_ASSERTION, [])
    return {
        "format": bom.format,
        "spec_version": truncate_line(bom.spec_version, 40),
        "components": len(components),
        "without_version": sum(not component.version for component in components),
        "without_purl": sum(not component.purl for component in components),
        "without_license": len(unlicensed),
        "suppliers_missing": sum(not component.has_supplier for component in components),
        "dependencies": bom.dependencies,
        "excluded": bom.excluded,
        "licenses": dict(ids.most_common(_MAX_LISTED_ITEMS)),
        "unlicensed": [
            truncate_line(component.label, _MAX_NAME_LENGTH)
            for component in unlicensed[:_MAX_LISTED_ITEMS]
        ],
        "unknown_licenses": sorted(
            license_id for license_id in ids if not find_spdx_ids(license_id)
        )[:_MAX_LISTED_ITEMS],
        "expressions": [
            {
                "expression": expression,
                "components": len(group),
                "packages": [
                    truncate_line(component.label, _MAX_NAME_LENGTH)
                    for component in group[:_MAX_PACKAGES_PER_EXPRESSION]
                ],
            }
            for expression, group in sorted(by_expression.items())
        ],
    }


def _merge_expressions(expressions: Iterable[Facts]) -> list[Json]:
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


def _format_summary(bom: Bom, facts: Facts) -> str:
    count = facts["components"]
    if not count:
        summary = "The SBOM lists no components, apart from any files. Generate it with packages."
    elif count == 1:
        summary = "1 component."
    else:
        summary = f"{count} components."
    if facts["without_license"]:
        verb = "has" if facts["without_license"] == 1 else "have"
        summary += f" {facts['without_license']} of them {verb} no license."
    if count and bom.about and len(bom.components) <= _LOW_COMPONENT_COUNT:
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
