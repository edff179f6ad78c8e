"""Reader for `trivy config --format json` (`aquasecurity/trivy` pkg/types/report.go).

A vulnerability report can also contain configuration results. The Trivy vulnerability reader
handles the rest of such a report.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.trivy import subjects_of
from releases.parsers.severity import severity_of
from releases.parsers.values import number, objects, text

_COUNTS: Final = {"passed": "Successes", "failed": "Failures", "skipped": "Exceptions"}


def results_of(document: Json) -> Iterator[Facts]:
    """Yield the results of class `config`."""
    report = as_mapping(document)
    if "SchemaVersion" in report:
        yield from (
            result for result in objects(report.get("Results")) if result.get("Class") == "config"
        )


def _recognizes(document: Json) -> bool:
    return any(results_of(document))


def _read(document: Json) -> Checked:
    results = list(results_of(document))
    counts = Counter[str]()
    for result in results:
        totals = as_mapping(result.get("MisconfSummary"))
        counts.update(
            {fact: int(number(totals.get(field)) or 0) for fact, field in _COUNTS.items()}
        )
    failures = [
        Failure(
            text(finding, "ID"),
            text(finding, "Title"),
            text(result, "Target"),
            severity_of(finding.get("Severity")) or "",
        )
        for result in results
        for finding in objects(result.get("Misconfigurations"))
        if finding.get("Status", "FAIL") == "FAIL"
    ]
    return Checked(counts, failures, subjects=subjects_of(as_mapping(document)))


READER: Final = Tool("Trivy", _recognizes, _read)
