"""Reader for `trivy config --format json` (`aquasecurity/trivy` pkg/types/report.go).

A vulnerability report can also contain configuration results. The Trivy vulnerability reader
handles the rest of such a report.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.severity import parse_severity
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.config_checks.base import ConfigReader, ConfigScan, RuleViolation
from report_formats.readers.vulnerabilities.trivy import get_scan_targets, read_platform

_SUMMARY_FIELDS: Final = {"passed": "Successes", "failed": "Failures", "skipped": "Exceptions"}


def iter_config_results(document: Json) -> Iterator[Facts]:
    report = as_mapping(document)
    if "SchemaVersion" in report:
        yield from (
            result
            for result in iter_objects(report.get("Results"))
            if result.get("Class") == "config"
        )


def _recognizes(document: Json) -> bool:
    return any(iter_config_results(document))


def _read(document: Json) -> ConfigScan:
    results = list(iter_config_results(document))
    counts = Counter[str]()
    for result in results:
        totals = as_mapping(result.get("MisconfSummary"))
        counts.update(
            {fact: int(to_float(totals.get(field)) or 0) for fact, field in _SUMMARY_FIELDS.items()}
        )
    failures = [
        RuleViolation(
            get_text(finding, "ID"),
            get_text(finding, "Title"),
            get_text(result, "Target"),
            parse_severity(finding.get("Severity")) or "",
        )
        for result in results
        for finding in iter_objects(result.get("Misconfigurations"))
        if finding.get("Status", "FAIL") == "FAIL"
    ]
    report = as_mapping(document)
    return ConfigScan(
        counts, failures, subjects=get_scan_targets(report), platform=read_platform(report)
    )


READER: Final = ConfigReader("Trivy", _recognizes, _read)
