"""Trivy: `trivy config --format json` (`aquasecurity/trivy` pkg/types/report.go).

A report about packages may have such results too; `scanners/trivy.py` reads the rest of it.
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
    """Yield the results that are about configuration."""
    members = as_mapping(document)
    if "SchemaVersion" in members:
        yield from (
            each for each in objects(members.get("Results")) if each.get("Class") == "config"
        )


def _recognises(document: Json) -> bool:
    return any(results_of(document))


def _read(document: Json) -> Checked:
    results = list(results_of(document))
    counts = Counter[str]()
    for result in results:
        totals = as_mapping(result.get("MisconfSummary"))
        counts.update(
            {ours: int(number(totals.get(theirs)) or 0) for ours, theirs in _COUNTS.items()}
        )
    broken = [
        Failure(
            text(each, "ID"),
            text(each, "Title"),
            text(result, "Target"),
            severity_of(each.get("Severity")) or "",
        )
        for result in results
        for each in objects(result.get("Misconfigurations"))
        if each.get("Status", "FAIL") == "FAIL"
    ]
    return Checked(counts, broken, subjects=subjects_of(as_mapping(document)))


READER: Final = Tool("Trivy", _recognises, _read)
