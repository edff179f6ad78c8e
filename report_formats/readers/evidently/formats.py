"""Normalizes Evidently's output formats.

- report: ``Snapshot.save_json()`` since 0.7, with ``metrics`` and ``tests`` but no version or time;
- snapshot: ``Snapshot.dumps()`` since 0.7, with ``metric_results`` and rendering data;
- legacy report and legacy tests: up to 0.6, and ``evidently.legacy`` in later versions.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected

_Object = Mapping[str, Json]
TEST_STATUSES: Final = ("success", "warning", "fail", "error", "skipped")
_NOT_EVIDENTLY_MESSAGE: Final = (
    "The file is not an Evidently report. Upload the output of save_json() or dumps() from "
    "Evidently 0.7, or a JSON report or test suite from 0.6 or earlier."
)


@dataclass(frozen=True, slots=True)
class EvidentlyTest:
    """A test result. ``metric_id`` identifies the metric under test."""

    name: str
    description: str
    status: str
    id: str = ""
    metric_id: str = ""


@dataclass(frozen=True, slots=True)
class EvidentlyMetric:
    """A metric and its settings. ``drifted`` is set if the report states it."""

    id: str
    name: str
    kind: str
    value: Json
    settings: _Object = field(default_factory=dict)
    drifted: bool | None = None


@dataclass(frozen=True, slots=True)
class EvidentlyReport:
    """The normalized contents of an Evidently file."""

    form: str
    metrics: tuple[EvidentlyMetric, ...]
    tests: tuple[EvidentlyTest, ...]
    made_at: str = ""


def read_evidently_report(document: Json) -> EvidentlyReport:
    """Parse an Evidently document. Raise EvidenceRejected for any other JSON."""
    if not isinstance(document, Mapping):
        raise EvidenceRejected(_NOT_EVIDENTLY_MESSAGE)
    if isinstance(document.get("metric_results"), Mapping):
        return _read_snapshot(document)
    if isinstance(document.get("version"), str):
        if isinstance(document.get("tests"), list):
            return _read_legacy_tests(document)
        if isinstance(document.get("metrics"), list):
            return _read_legacy_report(document)
    elif isinstance(document.get("metrics"), list) and isinstance(document.get("tests"), list):
        return _read_report(document)
    raise EvidenceRejected(_NOT_EVIDENTLY_MESSAGE)


def _read_report(document: _Object) -> EvidentlyReport:
    metrics = []
    for entry in require_objects(document["metrics"], "metrics"):
        settings = entry.get("config")
        if not isinstance(settings, Mapping) or not isinstance(entry.get("metric_name"), str):
            raise EvidenceRejected(_NOT_EVIDENTLY_MESSAGE)
        metrics.append(
            EvidentlyMetric(
                id=as_string(entry.get("id")),
                name=as_string(entry.get("metric_name")),
                kind=as_string(settings.get("type")).rpartition(":")[2],
                value=entry.get("value"),
                settings=settings,
            )
        )
    tests = tuple(_parse_test(entry) for entry in require_objects(document["tests"], "tests"))
    return EvidentlyReport("report", tuple(metrics), tests)


def _read_snapshot(document: _Object) -> EvidentlyReport:
    results = document["metric_results"]
    metrics: list[EvidentlyMetric] = []
    tests: list[EvidentlyTest] = []
    for key, result in results.items() if isinstance(results, Mapping) else ():
        if not isinstance(result, Mapping):
            raise EvidenceRejected(f"metric_results.{key[:60]} must be an object.")
        location = _as_object(_as_object(result.get("metric_value_location")).get("metric"))
        settings = _as_object(location.get("params"))
        kind = as_string(settings.get("type")).rpartition(":")[2]
        metrics.append(
            EvidentlyMetric(
                key, _format_metric_name(kind, settings), kind, _extract_value(result), settings
            )
        )
        tests += [_parse_test(entry) for entry in require_objects(result.get("tests", []), "tests")]
    return EvidentlyReport(
        "snapshot", tuple(metrics), tuple(tests), as_string(document.get("timestamp"))
    )


def _format_metric_name(kind: str, settings: _Object) -> str:
    """Build the metric name that ``save_json`` would write, for the most common settings."""
    arguments = ",".join(
        f"{name}={','.join(map(str, value)) if isinstance(value, list) else value}"
        for name, value in settings.items()
        if name != "type" and value is not None and not isinstance(value, Mapping)
    )
    return f"{kind}({arguments})"


def _extract_value(result: _Object) -> Json:
    """Return the value in the structure that ``save_json`` would write."""
    if "value" in result:
        return result["value"]
    parts = {
        name: _extract_value(child)
        if "type" in child
        else {k: _extract_nested_value(v) for k, v in child.items()}
        for name, child in result.items()
        if name in {"count", "share", "mean", "std", "counts", "shares", "values"}
        and isinstance(child, Mapping)
    }
    values = parts.get("values")
    return values if isinstance(values, Mapping) and len(parts) == 1 else parts


def _extract_nested_value(value: Json) -> Json:
    return _extract_value(value) if isinstance(value, Mapping) else value


def _read_legacy_report(document: _Object) -> EvidentlyReport:
    metrics = [
        metric
        for entry in require_objects(document["metrics"], "metrics")
        for metric in _iter_legacy_metrics(entry)
    ]
    return EvidentlyReport(
        "legacy report", tuple(metrics), (), as_string(document.get("timestamp"))
    )


def _iter_legacy_metrics(entry: _Object) -> Iterator[EvidentlyMetric]:
    kind, result = entry.get("metric"), entry.get("result")
    if not isinstance(kind, str) or not isinstance(result, Mapping):
        raise EvidenceRejected(_NOT_EVIDENTLY_MESSAGE)
    if kind == "DatasetDriftMetric":
        counted = {
            "count": result.get("number_of_drifted_columns"),
            "share": result.get("share_of_drifted_columns"),
        }
        settings = {"drift_share": result.get("drift_share")}
        yield EvidentlyMetric("", "DriftedColumnsCount", "DriftedColumnsCount", counted, settings)
        return
    columns = result.get("drift_by_columns")
    if isinstance(columns, Mapping):
        yield from (
            _parse_legacy_column(name, _as_object(column)) for name, column in columns.items()
        )
        return
    if "drift_detected" in result and "drift_score" in result:
        yield _parse_legacy_column(as_string(result.get("column_name")), result)
        return
    numbers = {name: value for name, value in result.items() if isinstance(value, int | float)}
    if "current" not in result:
        yield EvidentlyMetric("", kind, kind, numbers)
        return
    # The sibling numbers are settings, such as the requested quantile or the bounds of a range.
    column_setting = {"column": result["column_name"]} if "column_name" in result else {}
    name = _format_metric_name(kind, {**column_setting, **numbers}) if column_setting else kind
    yield EvidentlyMetric("", name, kind, _unwrap_legacy_value(result["current"]))


def _unwrap_legacy_value(current: Json) -> Json:
    """Unwrap the value, which Evidently 0.4 and later nest in an object."""
    if isinstance(current, Mapping) and current.keys() == {"value"}:
        return current["value"]
    return current


def _parse_legacy_column(name: str, column: _Object) -> EvidentlyMetric:
    detected = column.get("drift_detected")
    settings = {
        "column": name,
        "method": column.get("stattest_name"),
        "threshold": column.get("stattest_threshold"),
    }
    return EvidentlyMetric(
        id="",
        name=f"ValueDrift(column={name})",
        kind="ValueDrift",
        value=column.get("drift_score"),
        settings=settings,
        drifted=detected if isinstance(detected, bool) else None,
    )


def _read_legacy_tests(document: _Object) -> EvidentlyReport:
    if not isinstance(document.get("summary"), Mapping):
        raise EvidenceRejected(_NOT_EVIDENTLY_MESSAGE)
    entries = list(require_objects(document["tests"], "tests"))
    columns = {
        name: _parse_legacy_column(name, drift)
        for entry in entries
        for name, drift in _iter_tested_columns(entry)
    }
    tests = tuple(_parse_test(entry) for entry in entries)
    declared = _as_object(_as_object(document["summary"]).get("by_status"))
    has_failure = any(test.status in {"fail", "error"} for test in tests)
    if (declared.get("FAIL") or declared.get("ERROR")) and not has_failure:
        raise EvidenceRejected(
            "The summary counts failed tests, but the report lists none. Upload the unfiltered report."
        )
    return EvidentlyReport(
        "legacy tests", tuple(columns.values()), tests, as_string(document.get("timestamp"))
    )


def _iter_tested_columns(test: _Object) -> Iterator[tuple[str, _Object]]:
    """Yield the name and drift result of each column that a legacy test covers."""
    parameters = _as_object(test.get("parameters"))
    features = _as_object(parameters.get("features"))
    single_column = (
        {as_string(parameters["column_name"]): parameters} if "column_name" in parameters else {}
    )
    for name, result in {**features, **single_column}.items():
        column = _as_object(result)
        if "detected" in column:
            yield (
                name,
                {
                    "stattest_name": column.get("stattest"),
                    "stattest_threshold": column.get("threshold"),
                    "drift_score": column.get("score"),
                    "drift_detected": column["detected"],
                },
            )


def _parse_test(entry: _Object) -> EvidentlyTest:
    status = as_string(entry.get("status")).lower()
    if status not in TEST_STATUSES:
        raise EvidenceRejected(
            f"A test has the unknown status {status[:40] or '(empty)'}. Expected one of: "
            f"{', '.join(TEST_STATUSES)}."
        )
    return EvidentlyTest(
        name=as_string(entry.get("name")),
        description=as_string(entry.get("description")),
        status=status,
        id=as_string(entry.get("id")),
        metric_id=as_string(_as_object(entry.get("metric_config")).get("metric_id")),
    )


def require_objects(value: Json, field_name: str) -> Iterator[_Object]:
    """Yield the objects in a list. Raise EvidenceRejected if a value has another type."""
    if not isinstance(value, list):
        raise EvidenceRejected(f"{field_name} must be a list.")
    for entry in value:
        if not isinstance(entry, Mapping):
            raise EvidenceRejected(f"Every entry of {field_name} must be an object.")
        yield entry


def as_string(value: Json) -> str:
    """Return the value if it is a string, otherwise an empty string."""
    return value if isinstance(value, str) else ""


def _as_object(value: Json) -> _Object:
    return value if isinstance(value, Mapping) else {}
