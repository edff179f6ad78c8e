"""Rules over configuration: Kubernetes objects, Terraform, Dockerfiles."""

from collections import Counter
from collections.abc import Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.config_tools import tool_of, trivy
from releases.parsers.config_tools.port import COUNTS
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import (
    Kind,
    Row,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    summed_if_known,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.scanners.trivy import looks_at_packages
from releases.parsers.strict_json import read_json_of_a_tool

LARGEST: Final = 16 * 1024 * 1024
_LISTED: Final = 500


class ConfigChecks(Kind):
    """Facts: passed, failed, warned, skipped, errors, by_severity, failures."""

    kind = "config_checks"
    version = "3"
    title = "Configuration checks"
    report = "report about the configuration"
    hint = "Configuration: Checkov, Trivy, conftest, kube-linter, kube-score or hadolint"
    facts = {
        "passed": "rules that held",
        "failed": "rules that were broken",
        "warned": "warnings",
        "skipped": "left out on purpose",
        "errors": "files that could not be read",
        "by_severity": "failures by severity",
        "failures": "the first 500",
    }
    presets = (Preset("configuration", "The configuration breaks no rule", "evidence.failed == 0"),)
    first_facts = COUNTS
    columns = ("Rule", "What broke it")

    def looks_like(self, look: Look) -> bool:
        """Return whether one of the tools writes so."""
        tool = tool_of(look.document)
        return tool is not None and not (tool is trivy.READER and looks_at_packages(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return what broke which rule; raise EvidenceRejected for any other report."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        if document == []:
            raise EvidenceRejected(
                "An empty list does not say whether anything was looked at. Let the tool write SARIF "
                "(hadolint -f sarif), and send that as evidence of kind sarif."
            )
        tool = tool_of(document)
        if tool is None:
            raise EvidenceRejected(f"The report is of no tool that is known. {self.hint}.")
        checked = tool.read(document)
        failures = checked.failures
        facts: dict[str, Json] = {
            **{name: checked.counts.get(name, 0) for name in COUNTS if name not in checked.unknown},
            # Totals that leave out some of what is listed are not believed.
            "failed": max(checked.counts.get("failed", 0), len(failures)),
            "by_severity": dict(Counter(each.severity or "unknown" for each in failures)),
            "failures": [
                {
                    "rule": clip(each.rule, 100),
                    "title": clip(each.title, 300),
                    "severity": each.severity,
                    "where": clip(each.where, 300),
                }
                for each in failures[:_LISTED]
            ],
        }
        outcome, said = _judged(facts)
        if checked.says_failed and not facts["failed"]:
            outcome, said = (
                EvidenceOutcome.ERROR,
                "the run failed, but the report lists no failure.",
            )
        return Parsed(
            outcome,
            facts,
            f"{tool.name}: {said}",
            tool.name,
            tools=(tool.name,),
            subjects=checked.subjects,
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum."""
        facts = summed_if_known(reports, COUNTS)
        severities = [
            Parsed(one.outcome, as_mapping(one.facts["by_severity"]), "") for one in reports
        ]
        facts["by_severity"] = summed(
            severities, {name for one in severities for name in one.facts}
        )
        failures = [each for one in reports for each in as_list(one.facts["failures"])]
        facts["failures"] = failures[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return what broke a rule."""
        failures = map(as_mapping, as_list(facts["failures"])[:50])
        return [Row(str(each["rule"]), f"{each['where']}: {each['title']}") for each in failures]


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{facts['errors']} files could not be read."
    said = [f"{facts[name]} {name}" for name in COUNTS if facts.get(name)]
    if not (facts.get("passed") or facts["failed"] or facts["warned"]):
        return EvidenceOutcome.INCONCLUSIVE, "no rule was asked about anything."
    outcome = EvidenceOutcome.FAIL if facts["failed"] else EvidenceOutcome.PASS
    return outcome, f"{', '.join(said)}."
