"""Parser for Evidently 0.6 and 0.7 reports: data drift, data quality and tests.

The files can contain bare `NaN`. A report without tests has no verdict, so it is inconclusive. A
gate that reads only its values must set `on_inconclusive`.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import count
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers import evidently_forms as forms
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.evidently_drift import has_drifted
from releases.parsers.evidently_forms import Metric, Reading, Test
from releases.parsers.kind import Kind, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.strict_json import read_json_of_a_tool

LARGEST: Final = 16 * 1024 * 1024
MOST_METRICS: Final = 2000
MOST_TESTS: Final = 5000
MOST_FAILURES: Final = 50
MOST_LABELS: Final = 100
LONGEST_NAME: Final = 200
LONGEST_SAID: Final = 500
_NAMED_IN_SUMMARY: Final = 5


class EvidentlyParser(Kind):
    """The `evidently` evidence kind: test counts, drift per column and metric values."""

    kind = "evidently"
    version = "2"
    title = "Evidently report"
    report = "Evidently report"
    hint = "Evidently: drift and data quality"
    facts = {
        "tests": "test counts: total, success, warning, fail, error, skipped",
        "drift": "drift results, including columns, drifted and share",
        "values": "numeric values by metric",
        "failures": "the first 50 failed tests",
        "not_numbers": "metrics that were NaN",
    }
    facts_for_rules = frozenset({"values", "drift.columns"})
    lists_failures = True

    def looks_like(self, look: Look) -> bool:
        try:
            forms.read(look.document)
        except EvidenceRejected:
            return False
        return True

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = forms.read(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if len(report.metrics) > MOST_METRICS or len(report.tests) > MOST_TESTS:
            raise EvidenceRejected(
                f"The report has more than {MOST_METRICS} metrics or {MOST_TESTS} tests."
            )
        counts = Counter(test.status for test in report.tests)
        drift = _drift(report)
        values, not_numbers = _values(report.metrics)
        facts: dict[str, Json] = {
            "form": report.form,
            "made_at": clip(report.made_at, 40),
            "tests": {"total": len(report.tests)} | {name: counts[name] for name in forms.STATUSES},
            "failures": [_failure(test) for test in report.tests if test.status in _BAD],
            "drift": drift,
            "values": values,
            "not_numbers": list(not_numbers),
        }
        facts["failures"] = facts["failures"][:MOST_FAILURES]  # type: ignore[index]  # set to a list above
        return Parsed(_outcome(counts), facts, _summary(report, counts, drift))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of the metrics and of the columns checked for drift."""
        columns = as_mapping(as_mapping(facts["drift"])["columns"])
        return frozenset([*as_mapping(facts["values"]), *columns])


_BAD: Final = frozenset({"fail", "error"})


def _outcome(counts: Counter[str]) -> EvidenceOutcome:
    if counts["error"]:
        return EvidenceOutcome.ERROR
    if counts["fail"]:
        return EvidenceOutcome.FAIL
    # A report whose tests were all skipped is treated like one without tests.
    ran = counts["success"] + counts["warning"]
    return EvidenceOutcome.PASS if ran else EvidenceOutcome.INCONCLUSIVE


def _summary(report: Reading, counts: Counter[str], drift: Mapping[str, Json]) -> str:
    parts = [f"{counts[name]} {_SAID[name]}" for name in forms.STATUSES if counts[name]]
    number = len(report.tests)
    test_count = "1 test" if number == 1 else f"{number} tests"
    test_summary = f"{test_count}: {', '.join(parts)}." if parts else "The report has no tests."
    return f"{test_summary} {_drift_in_words(drift)}".strip()


_SAID: Final = {
    "success": "passed",
    "warning": "passed with a warning",
    "fail": "failed",
    "error": "ended in an error",
    "skipped": "skipped",
}


def _drift_in_words(drift: Mapping[str, Json]) -> str:
    columns, drifted, undecided = (drift[name] for name in ("columns", "drifted", "undecided"))
    if not isinstance(columns, Mapping) or not columns:
        return ""
    if not isinstance(drifted, list) or not isinstance(undecided, list):
        return ""
    names = [clip(str(name), 40) for name in drifted[:_NAMED_IN_SUMMARY]]
    more = f" and {len(drifted) - len(names)} more" if len(drifted) > len(names) else ""
    column_list = f": {', '.join(names)}{more}" if names else ""
    undecided_note = f", {len(undecided)} undetermined" if undecided else ""
    return f"{len(drifted)} of {len(columns)} columns drifted{column_list}{undecided_note}."


def _failure(test: Test) -> dict[str, Json]:
    return {
        "name": clip(test.name, LONGEST_NAME),
        "message": clip(test.said, LONGEST_SAID),
        "status": test.status,
    }


def _drift(report: Reading) -> dict[str, Json]:
    columns: dict[str, Json] = {}
    drifted: list[str] = []
    undecided: list[str] = []
    for metric in report.metrics:
        if metric.kind != "ValueDrift":
            continue
        name = clip(forms.text(metric.settings.get("column")) or metric.name, LONGEST_NAME)
        is_drifted = _has_drifted(metric, report.tests)
        columns[name] = _column(metric) | ({} if is_drifted is None else {"drifted": is_drifted})
        (undecided if is_drifted is None else drifted if is_drifted else []).append(name)
    return {
        "columns": columns,
        "drifted": list(drifted),
        "undecided": list(undecided),
        **_dataset_drift(report.metrics),
    }


def _column(metric: Metric) -> dict[str, Json]:
    column: dict[str, Json] = {"method": clip(forms.text(metric.settings.get("method")), 80)}
    for name, value in (("value", metric.value), ("threshold", metric.settings.get("threshold"))):
        if (number := _number(value)) is not None:
            column[name] = number
    return column


def _has_drifted(metric: Metric, tests: Sequence[Test]) -> bool | None:
    """Return whether the column drifted, or None if unknown.

    Uses the report's own flag, then the column's drift test, then the method's threshold.
    """
    if metric.drifted is not None:
        return metric.drifted
    drift_tests = [
        test for test in tests if test.id == "drift" and metric.id and test.about == metric.id
    ]
    statuses = {test.status for test in drift_tests}
    if statuses & {"fail", "warning"}:
        return True
    if statuses == {"success"}:
        return False
    method = forms.text(metric.settings.get("method"))
    return has_drifted(method, _number(metric.value), _number(metric.settings.get("threshold")))


def _dataset_drift(metrics: Sequence[Metric]) -> dict[str, Json]:
    """Return `count`, `share`, `drift_share` and `dataset_drift` from the first dataset drift metric."""
    for metric in metrics:
        if metric.kind != "DriftedColumnsCount" or not isinstance(metric.value, Mapping):
            continue
        numbers = {
            "count": _number(metric.value.get("count")),
            "share": _number(metric.value.get("share")),
            "drift_share": _number(metric.settings.get("drift_share")),
        }
        facts: dict[str, Json] = {
            name: number for name, number in numbers.items() if number is not None
        }
        if numbers["share"] is not None and numbers["drift_share"] is not None:
            facts["dataset_drift"] = numbers["share"] >= numbers["drift_share"]
        return facts
    return {}


def _values(metrics: Sequence[Metric]) -> tuple[dict[str, Json], list[str]]:
    """Return the numeric values by metric name, and the names of the non-finite values."""
    values: dict[str, Json] = {}
    not_numbers: list[str] = []
    for metric in metrics:
        name = _not_taken(clip(metric.name, LONGEST_NAME), values)
        numbers = _numbers(metric.value, name, not_numbers, depth=1)
        if numbers is not None:
            values[name] = numbers
    return values, not_numbers


def _not_taken(name: str, values: Mapping[str, Json]) -> str:
    """Append a number to `name` if it is taken. A metric can appear several times in a report."""
    if name not in values:
        return name
    candidates = (f"{name} ({number})" for number in count(2))
    return next(candidate for candidate in candidates if candidate not in values)


def _numbers(value: Json, path: str, not_numbers: list[str], *, depth: int) -> Json:
    """Return the numbers in a value, or None if there are none. Tables are skipped."""
    if isinstance(value, Mapping):
        if depth > 2:  # noqa: PLR2004 -- {counts: {label: number}}
            return None
        by_label = {
            clip(label, LONGEST_NAME): numbers
            for label, child in list(value.items())[:MOST_LABELS]
            if (numbers := _numbers(child, f"{path}.{label}", not_numbers, depth=depth + 1))
            is not None
        }
        return by_label or None
    number = _number(value)
    if number is None and isinstance(value, float):
        not_numbers.append(clip(path, LONGEST_NAME))
    return number


def _number(value: Json) -> float | int | None:
    """Return the value if it is a finite number, otherwise None."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return value if math.isfinite(value) else None
