"""Parser for configuration scans of Kubernetes manifests, Terraform code and Dockerfiles."""

from collections import Counter
from collections.abc import Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import (
    AdverseFact,
    Kind,
    Row,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
    sum_shared_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.readers.config_checks import find_config_reader, trivy
from report_formats.readers.config_checks.base import CONFIG_COUNT_FACTS
from report_formats.readers.vulnerabilities.trivy import is_package_scan
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
_MAX_LISTED_FAILURES: Final = 500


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
    problem_nouns = {
        "failed": ("failed configuration check", "failed configuration checks"),
        "errors": ("file could not be parsed", "files could not be parsed"),
    }
    listed_problem = "failed"
    next_step = "Fix the configuration"
    presets = (Preset("configuration", "No configuration checks failed", "evidence.failed == 0"),)
    first_facts = CONFIG_COUNT_FACTS
    columns = ("Rule", "Violation")
    adverse_facts = (AdverseFact("warned", "Checks with a warning"),)

    def looks_like(self, look: ReportPreview) -> bool:
        tool = find_config_reader(look.document)
        return tool is not None and not (tool is trivy.READER and is_package_scan(look.document))

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        if document == []:
            raise EvidenceRejected(
                "The report is an empty list, which does not show whether anything was checked. "
                "Generate SARIF instead (hadolint -f sarif) and upload it as kind sarif."
            )
        tool = find_config_reader(document)
        if tool is None:
            raise EvidenceRejected(f"The report format is not supported. {self.hint}.")
        results = tool.read(document)
        failures = results.failures
        facts: dict[str, Json] = {
            **{
                name: results.counts.get(name, 0)
                for name in CONFIG_COUNT_FACTS
                if name not in results.unknown
            },
            # Ignore a total that is lower than the number of listed failures.
            "failed": max(results.counts.get("failed", 0), len(failures)),
            "by_severity": dict(Counter(failure.severity or "unknown" for failure in failures)),
            "failures": [
                {
                    "rule": truncate_line(failure.rule, 100),
                    "title": truncate_line(failure.title, 300),
                    "severity": failure.severity,
                    "where": truncate_line(failure.where, 300),
                }
                for failure in failures[:_MAX_LISTED_FAILURES]
            ],
        }
        outcome, summary = _evaluate_outcome(facts)
        if results.reports_failure and not facts["failed"]:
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
            platform=results.platform,
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        facts = sum_shared_facts(reports, CONFIG_COUNT_FACTS)
        severities = [
            Parsed(report.outcome, as_mapping(report.facts["by_severity"]), "")
            for report in reports
        ]
        facts["by_severity"] = sum_facts(
            severities, {name for report in severities for name in report.facts}
        )
        failures = [failure for report in reports for failure in as_list(report.facts["failures"])]
        facts["failures"] = failures[:_MAX_LISTED_FAILURES]
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]

    def rows(self, facts: Facts) -> Sequence[Row]:
        failures = map(as_mapping, as_list(facts["failures"])[:50])
        return [
            Row(str(failure["rule"]), f"{failure['where']}: {failure['title']}")
            for failure in failures
        ]


def _evaluate_outcome(facts: Facts) -> tuple[EvidenceOutcome, str]:
    if facts["errors"]:
        return EvidenceOutcome.ERROR, f"{facts['errors']} files could not be parsed."
    parts = [f"{facts[name]} {name}" for name in CONFIG_COUNT_FACTS if facts.get(name)]
    if not (facts.get("passed") or facts["failed"] or facts["warned"]):
        return EvidenceOutcome.INCONCLUSIVE, "no checks ran."
    outcome = EvidenceOutcome.FAIL if facts["failed"] else EvidenceOutcome.PASS
    return outcome, f"{', '.join(parts)}."
