"""Parser for configuration scans of Kubernetes manifests, Terraform code and Dockerfiles."""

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
    """The `config_checks` evidence kind: results of configuration linters and policy checks."""

    kind = "config_checks"
    version = "3"
    title = "Configuration checks"
    report = "configuration check report"
    hint = "Configuration: Checkov, Trivy, conftest, kube-linter, kube-score or hadolint"
    facts = {
        "passed": "number of passed checks",
        "failed": "number of failed checks",
        "warned": "warnings",
        "skipped": "number of skipped checks",
        "errors": "number of files that could not be parsed",
        "by_severity": "number of failures by severity",
        "failures": "the first 500 failures",
    }
    presets = (Preset("configuration", "No configuration checks failed", "evidence.failed == 0"),)
    first_facts = COUNTS
    columns = ("Rule", "Violation")

    def looks_like(self, look: Look) -> bool:
        tool = tool_of(look.document)
        return tool is not None and not (tool is trivy.READER and looks_at_packages(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        if document == []:
            raise EvidenceRejected(
                "The report is an empty list, which does not show whether anything was checked. "
                "Generate SARIF instead (hadolint -f sarif) and upload it as kind sarif."
            )
        tool = tool_of(document)
        if tool is None:
            raise EvidenceRejected(f"The report format is not supported. {self.hint}.")
        results = tool.read(document)
        failures = results.failures
        facts: dict[str, Json] = {
            **{name: results.counts.get(name, 0) for name in COUNTS if name not in results.unknown},
            # Ignore a total that is lower than the number of listed failures.
            "failed": max(results.counts.get("failed", 0), len(failures)),
            "by_severity": dict(Counter(failure.severity or "unknown" for failure in failures)),
            "failures": [
                {
                    "rule": clip(failure.rule, 100),
                    "title": clip(failure.title, 300),
                    "severity": failure.severity,
                    "where": clip(failure.where, 300),
                }
                for failure in failures[:_LISTED]
            ],
        }
        outcome, summary = _judged(facts)
        if results.says_failed and not facts["failed"]:
            outcome, summary = (
                EvidenceOutcome.ERROR,
                "the run failed, but the report lists no failures.",
            )
        return Parsed(
            outcome,
            facts,
            f"{tool.name}: {summary}",
            tool.name,
            tools=(tool.name,),
            subjects=results.subjects,
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = summed_if_known(reports, COUNTS)
        severities = [
            Parsed(report.outcome, as_mapping(report.facts["by_severity"]), "")
            for report in reports
        ]
        facts["by_severity"] = summed(
            severities, {name for report in severities for name in report.facts}
        )
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:_LISTED]
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]

    def rows(self, facts: Facts) -> Sequence[Row]:
        failures = map(as_mapping, as_list(facts["failures"])[:50])
        return [
            Row(str(failure["rule"]), f"{failure['where']}: {failure['title']}")
            for failure in failures
        ]


def _judged(facts: Facts) -> tuple[EvidenceOutcome, str]:
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{facts['errors']} files could not be parsed."
    parts = [f"{facts[name]} {name}" for name in COUNTS if facts.get(name)]
    if not (facts.get("passed") or facts["failed"] or facts["warned"]):
        return EvidenceOutcome.INCONCLUSIVE, "no checks ran."
    outcome = EvidenceOutcome.FAIL if facts["failed"] else EvidenceOutcome.PASS
    return outcome, f"{', '.join(parts)}."
