"""Software bills of materials: what is in it, and under which licences."""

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
    """Facts: components, licenses, expressions, and counts of what is missing."""

    kind = "sbom"
    version = "2"
    title = "Software bill of materials"
    report = "software bill of materials"
    hint = "SBOM: CycloneDX, SPDX or Syft"
    facts = {
        "format": "cyclonedx, spdx or syft",
        "spec_version": "of the format",
        "components": "components",
        "without_version": "without a version",
        "without_purl": "without a package URL",
        "without_license": "without a licence",
        "suppliers_missing": "without a supplier",
        "dependencies": "who needs whom; 0 for a flat list",
        "excluded": "not delivered",
        "licenses": "SPDX id to components",
        "unlicensed": "names without a licence",
        "unknown_licenses": "licences that SPDX does not list",
        "expressions": "each statement about licences, once",
    }
    presets = (
        Preset(
            "licences",
            "No component under {deny}",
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
        """Return whether it lists components; one with flaws only is a scan."""
        if look.root:
            return look.namespace.startswith(cyclonedx.NAMESPACE)
        has_only_flaws = "vulnerabilities" in look.members and "components" not in look.members
        return is_bom(look.document) and not has_only_flaws

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return what is in the SBOM; raise EvidenceRejected for any other report."""
        document = read_document(
            stream, limit=min(limit, LARGEST), from_xml={"bom": cyclonedx.from_xml}
        )
        bom = read_bom(document)
        if bom is None:
            raise EvidenceRejected(
                "The report is no SBOM that is known: CycloneDX (JSON or XML), SPDX 2 or 3 (JSON), or Syft's."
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
        """Return the sum: what several SBOMs list counts in each."""
        facts = summed(reports, _COUNTS)
        each_id = [Parsed(one.outcome, as_mapping(one.facts["licenses"]), "") for one in reports]
        facts["licenses"] = summed(each_id, {name for one in each_id for name in one.facts})
        for name in ("unlicensed", "unknown_licenses"):
            listed = (said for one in reports for said in as_list(one.facts[name]))
            facts[name] = list(dict.fromkeys(map(str, listed)))[:_LISTED]
        facts["expressions"] = _merged(
            as_mapping(said) for one in reports for said in as_list(one.facts["expressions"])
        )
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _facts(bom: Bom) -> dict[str, Json]:
    components = list({each.label: each for each in bom.components if each.label}.values())
    under: dict[str, list[Component]] = defaultdict(list)
    for each in components:
        under[expression_of(each.licenses)].append(each)
    if len(under) > MOST_EXPRESSIONS:
        raise EvidenceRejected(
            f"The SBOM has more than {MOST_EXPRESSIONS:,} different statements about licences."
        )
    ids = Counter[str]()
    for expression, those in under.items():
        if expression != NOT_STATED:
            ids.update(dict.fromkeys(ids_in(expression), len(those)))
    unlicensed = under.get(NOT_STATED, [])
    return {
        "format": bom.format,
        "spec_version": clip(bom.spec_version, 40),
        "components": len(components),
        "without_version": sum(not each.version for each in components),
        "without_purl": sum(not each.purl for each in components),
        "without_license": len(unlicensed),
        "suppliers_missing": sum(not each.has_supplier for each in components),
        "dependencies": bom.dependencies,
        "excluded": bom.excluded,
        "licenses": dict(ids.most_common(_LISTED)),
        "unlicensed": [clip(each.label, _LONGEST) for each in unlicensed[:_LISTED]],
        "unknown_licenses": sorted(each for each in ids if not is_known(each))[:_LISTED],
        "expressions": [
            {
                "expression": expression,
                "components": len(those),
                "packages": [clip(each.label, _LONGEST) for each in those[:_NAMED]],
            }
            for expression, those in sorted(under.items())
        ],
    }


def _merged(expressions: Iterable[Facts]) -> list[Json]:
    """Return each expression once, with the packages of all."""
    counts = Counter[str]()
    packages: dict[str, list[Json]] = defaultdict(list)
    for each in expressions:
        name, number = str(each["expression"]), each["components"]
        counts[name] += number if isinstance(number, int) else 0
        packages[name] += as_list(each["packages"])
    return [
        {"expression": name, "components": counts[name], "packages": packages[name]}
        for name in sorted(counts)
    ]


def _summary(bom: Bom, facts: Facts) -> str:
    count = facts["components"]
    if not count:
        said = "The SBOM lists no component."
    elif count == 1:
        said = "1 component."
    else:
        said = f"{count} components."
    if facts["without_license"]:
        states = "states" if facts["without_license"] == 1 else "state"
        said += f" {facts['without_license']} of them {states} no licence."
    if count and bom.about and len(bom.components) <= _SUSPICIOUSLY_FEW:
        said += " That is little for an image: was the right thing scanned?"
    if bom.vulnerabilities:
        flaws = (
            "1 vulnerability"
            if bom.vulnerabilities == 1
            else f"{bom.vulnerabilities} vulnerabilities"
        )
        said += f" It lists {flaws} too: gates read those from the same file, sent as kind vulnerabilities."
    return said
