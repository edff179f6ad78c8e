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
from report_formats.errors import EvidenceRejected
from report_formats.kind import AdverseFact, Kind, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.readers.evidently import formats as forms
from report_formats.readers.evidently.drift import has_drifted
from report_formats.readers.evidently.formats import EvidentlyMetric, EvidentlyReport, EvidentlyTest
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
MAX_METRICS: Final = 2000
MAX_TESTS: Final = 5000
MAX_LISTED_FAILURES: Final = 50
MAX_LABELS: Final = 100
MAX_NAME_LENGTH: Final = 200
MAX_MESSAGE_LENGTH: Final = 500
_MAX_NAMES_IN_SUMMARY: Final = 5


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
    adverse_facts = (
        AdverseFact("drift.drifted", "Drifted columns"),
        AdverseFact("tests.warning", "Tests with a warning"),
    )

    def looks_like(self, look: ReportPreview) -> bool:
        try:
            forms.read_evidently_report(look.document)
        except EvidenceRejected:
            return False
        return True

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = forms.read_evidently_report(
            read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        )
        if len(report.metrics) > MAX_METRICS or len(report.tests) > MAX_TESTS:
            raise EvidenceRejected(
                f"The report has more than {MAX_METRICS} metrics or {MAX_TESTS} tests."
            )
        counts = Counter(test.status for test in report.tests)
        drift = _build_drift_facts(report)
        values, not_numbers = _collect_values(report.metrics)
        facts: dict[str, Json] = {
            "form": report.form,
            "made_at": truncate_line(report.made_at, 40),
            "tests": {"total": len(report.tests)}
            | {name: counts[name] for name in forms.TEST_STATUSES},
            "failures": [
                _build_failure_facts(test)
                for test in report.tests
                if test.status in _FAILING_STATUSES
            ],
            "drift": drift,
            "values": values,
            "not_numbers": list(not_numbers),
        }
        facts["failures"] = facts["failures"][:MAX_LISTED_FAILURES]  # type: ignore[index]  # set to a list above
        return Parsed(_evaluate_outcome(counts), facts, _format_summary(report, counts, drift))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of the metrics and of the columns checked for drift."""
        columns = as_mapping(as_mapping(facts["drift"])["columns"])
        return frozenset([*as_mapping(facts["values"]), *columns])


_FAILING_STATUSES: Final = frozenset({"fail", "error"})


def _evaluate_outcome(counts: Counter[str]) -> EvidenceOutcome:
    if counts["error"]:
        return EvidenceOutcome.ERROR
    if counts["fail"]:
        return EvidenceOutcome.FAIL
    # A report whose tests were all skipped is treated like one without tests.
    ran = counts["success"] + counts["warning"]
    return EvidenceOutcome.PASS if ran else EvidenceOutcome.INCONCLUSIVE


def _format_summary(
    report: EvidentlyReport, counts: Counter[str], drift: Mapping[str, Json]
) -> str:
    parts = [
        f"{counts[name]} {_STATUS_LABELS[name]}" for name in forms.TEST_STATUSES if counts[name]
    ]
    number = len(report.tests)
    test_count = "1 test" if number == 1 else f"{number} tests"
    test_summary = f"{test_count}: {', '.join(parts)}." if parts else "The report has no tests."
    return f"{test_summary} {_format_drift(drift)}".strip()


_STATUS_LABELS: Final = {
    "success": "passed",
    "warning": "passed with a warning",
    "fail": "failed",
    "error": "ended in an error",
    "skipped": "skipped",
}


def _format_drift(drift: Mapping[str, Json]) -> str:
    columns, drifted, undecided = (drift[name] for name in ("columns", "drifted", "undecided"))
    if not isinstance(columns, Mapping) or not columns:
        return ""
    if not isinstance(drifted, list) or not isinstance(undecided, list):
        return ""
    names = [truncate_line(str(name), 40) for name in drifted[:_MAX_NAMES_IN_SUMMARY]]
    more = f" and {len(drifted) - len(names)} more" if len(drifted) > len(names) else ""
    column_list = f": {', '.join(names)}{more}" if names else ""
    undecided_note = f", {len(undecided)} undetermined" if undecided else ""
    return f"{len(drifted)} of {len(columns)} columns drifted{column_list}{undecided_note}."


def _build_failure_facts(test: EvidentlyTest) -> dict[str, Json]:
    return {
        "name": truncate_line(test.name, MAX_NAME_LENGTH),
        "message": truncate_line(test.description, MAX_MESSAGE_LENGTH),
        "status": test.status,
    }


def _build_drift_facts(report: EvidentlyReport) -> dict[str, Json]:
    columns: dict[str, Json] = {}
    drifted: list[str] = []
    undecided: list[str] = []
    for metric in report.metrics:
        if metric.kind != "ValueDrift":
            continue
        name = truncate_line(
            forms.as_string(metric.settings.get("column")) or metric.name, MAX_NAME_LENGTH
        )
        is_drifted = _has_drifted(metric, report.tests)
        columns[name] = _build_column_facts(metric) | (
            {} if is_drifted is None else {"drifted": is_drifted}
        )
        (undecided if is_drifted is None else drifted if is_drifted else []).append(name)
    return {
        "columns": columns,
        "drifted": list(drifted),
        "undecided": list(undecided),
        **_build_dataset_drift_facts(report.metrics),
    }


def _build_column_facts(metric: EvidentlyMetric) -> dict[str, Json]:
    column: dict[str, Json] = {
        "method": truncate_line(forms.as_string(metric.settings.get("method")), 80)
    }
    for name, value in (("value", metric.value), ("threshold", metric.settings.get("threshold"))):
        if (number := _as_finite_number(value)) is not None:
            column[name] = number
    return column


def _has_drifted(metric: EvidentlyMetric, tests: Sequence[EvidentlyTest]) -> bool | None:
    """Return whether the column drifted, or None if unknown.

    Uses the report's own flag, then the column's drift test, then the method's threshold.
    """
    if metric.drifted is not None:
        return metric.drifted
    drift_tests = [
        test for test in tests if test.id == "drift" and metric.id and test.metric_id == metric.id
    ]
    statuses = {test.status for test in drift_tests}
    if statuses & {"fail", "warning"}:
        return True
    if statuses == {"success"}:
        return False
    method = forms.as_string(metric.settings.get("method"))
    return has_drifted(
        method, _as_finite_number(metric.value), _as_finite_number(metric.settings.get("threshold"))
    )


def _build_dataset_drift_facts(metrics: Sequence[EvidentlyMetric]) -> dict[str, Json]:
    """Return `count`, `share`, `drift_share` and `dataset_drift` from the first dataset drift metric."""
    for metric in metrics:
        if metric.kind != "DriftedColumnsCount" or not isinstance(metric.value, Mapping):
            continue
        numbers = {
            "count": _as_finite_number(metric.value.get("count")),
            "share": _as_finite_number(metric.value.get("share")),
            "drift_share": _as_finite_number(metric.settings.get("drift_share")),
        }
        facts: dict[str, Json] = {
            name: number for name, number in numbers.items() if number is not None
        }
        if numbers["share"] is not None and numbers["drift_share"] is not None:
            facts["dataset_drift"] = numbers["share"] >= numbers["drift_share"]
        return facts
    return {}


def _collect_values(metrics: Sequence[EvidentlyMetric]) -> tuple[dict[str, Json], list[str]]:
    """Return the numeric values by metric name, and the names of the non-finite values."""
    values: dict[str, Json] = {}
    not_numbers: list[str] = []
    for metric in metrics:
        name = _make_unique_name(truncate_line(metric.name, MAX_NAME_LENGTH), values)
        numbers = _extract_numbers(metric.value, name, not_numbers, depth=1)
        if numbers is not None:
            values[name] = numbers
    return values, not_numbers


def _make_unique_name(name: str, values: Mapping[str, Json]) -> str:
    """Append a number to `name` if it is taken. A metric can appear several times in a report."""
    if name not in values:
        return name
    candidates = (f"{name} ({number})" for number in count(2))
    return next(candidate for candidate in candidates if candidate not in values)


def _extract_numbers(value: Json, path: str, not_numbers: list[str], *, depth: int) -> Json:
    """Return the numbers in a value, or None if there are none. Tables are skipped."""
    if isinstance(value, Mapping):
        if depth > 2:  # noqa: PLR2004 -- {counts: {label: number}}
            return None
        by_label = {
            truncate_line(label, MAX_NAME_LENGTH): numbers
            for label, child in list(value.items())[:MAX_LABELS]
            if (numbers := _extract_numbers(child, f"{path}.{label}", not_numbers, depth=depth + 1))
            is not None
        }
        return by_label or None
    number = _as_finite_number(value)
    if number is None and isinstance(value, float):
        not_numbers.append(truncate_line(path, MAX_NAME_LENGTH))
    return number


def _as_finite_number(value: Json) -> float | int | None:
    """Return the value if it is a finite number, otherwise None."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return value if math.isfinite(value) else None
