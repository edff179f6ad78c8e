"""Parser for Great Expectations suite and checkpoint results, versions 0.9 to 1.x.

Counts are computed from the individual expectations. Data values quoted in a result are left out of
the facts because they may be personal data and no gate needs them.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import BinaryIO, Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import (
    Kind,
    as_list,
    as_mapping,
    get_shared_name,
    get_worst_outcome,
    join_summaries,
    sum_facts,
)
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Parsed
from report_formats.sniffing import ReportPreview

_Object = Mapping[str, Json]
MAX_REPORT_BYTES: Final = 16 * 1024 * 1024
MAX_EXPECTATIONS: Final = 10_000
MAX_LISTED_FAILURES: Final = 50
MAX_NAME_LENGTH: Final = 200
_COUNT_FACTS: Final = ("expectations", "successful", "failed", "errors")
_INVALID_RESULT_MESSAGE: Final = (
    "The file is not a Great Expectations result. Expected success with statistics and results "
    "(suite), or with validation_results or run_results (checkpoint)."
)


@dataclass(frozen=True, slots=True)
class _Expectation:
    kind: str
    column: str
    passed: bool
    raised: bool
    unexpected_percent: float | None
    severity: str

    @property
    def name(self) -> str:
        return truncate_line(
            f"{self.kind} ({self.column})" if self.column else self.kind, MAX_NAME_LENGTH
        )


class GreatExpectationsParser(Kind):
    """The `great_expectations` evidence kind: data validation results."""

    kind = "great_expectations"
    is_test = True
    version = "3"
    title = "Great Expectations"
    report = "Great Expectations result"
    hint = "Great Expectations: data validation results"
    facts = {
        "expectations": "number of expectations",
        "successful": "number of passed expectations",
        "failed": "number of failed expectations",
        "errors": "number of expectations that raised an error",
        "columns": "passed (held) and failed counts by column",
        "failures": "the first 50 failures",
        "success": "the success flag stated in the result",
        "declared": "number of expectations stated in the result's statistics",
    }
    problem_nouns = {
        "failed": ("failed expectation", "failed expectations"),
        "errors": ("expectation raised an error", "expectations raised an error"),
    }
    next_step = "Fix the data"
    presets = (
        Preset(
            "data",
            "All data expectations passed",
            "evidence.failed == 0 && evidence.errors == 0",
        ),
    )
    first_facts = _COUNT_FACTS
    facts_for_rules = frozenset({"columns"})
    lists_failures = True

    def looks_like(self, look: ReportPreview) -> bool:
        names = look.members.keys()
        return "success" in names and (
            {"statistics", "results"} <= names
            or bool({"validation_results", "run_results"} & names)
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        document = read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES))
        if not isinstance(document, Mapping) or not isinstance(document.get("success"), bool):
            raise EvidenceRejected(_INVALID_RESULT_MESSAGE)
        form, suites = _extract_suites(document)
        expectations = [entry for suite in suites for entry in _iter_expectations(suite)]
        if len(expectations) > MAX_EXPECTATIONS:
            raise EvidenceRejected(f"The result has more than {MAX_EXPECTATIONS} expectations.")
        declared = sum(_get_declared_count(suite) for suite in suites)
        reported_success = bool(document["success"])
        facts: dict[str, Json] = _build_facts(expectations) | {
            "form": form,
            "declared": declared,
            "success": reported_success,
        }
        outcome = _evaluate_outcome(expectations, declared, reported_success=reported_success)
        name = ", ".join(dict.fromkeys(filter(None, map(_format_suite_name, suites))))
        summary = _format_summary(expectations, declared, outcome)
        return Parsed(
            outcome,
            facts,
            summary,
            truncate_line(name, MAX_NAME_LENGTH),
            subjects=list(filter(None, map(_format_suite_name, suites))),
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        columns: dict[str, dict[str, int]] = {}
        failures: list[Json] = []
        for report in reports:
            failures += as_list(report.facts["failures"])
            for name, column_counts in as_mapping(report.facts["columns"]).items():
                column = columns.setdefault(name, {"held": 0, "failed": 0})
                for label, number in as_mapping(column_counts).items():
                    column[label] += number if isinstance(number, int) else 0
        facts: dict[str, Json] = sum_facts(reports, (*_COUNT_FACTS, "declared")) | {
            "columns": columns,
            "failures": failures[:MAX_LISTED_FAILURES],
            "form": ", ".join(sorted({str(report.facts["form"]) for report in reports})),
            "success": all(report.facts["success"] for report in reports),
        }
        return [
            Parsed(
                get_worst_outcome(reports), facts, join_summaries(reports), get_shared_name(reports)
            )
        ]


def _format_suite_name(suite: _Object) -> str:
    """Return the suite name, with the data asset name if there is one."""
    meta = _as_object(suite.get("meta"))
    suite_name = _as_string(suite.get("suite_name")) or _as_string(
        meta.get("expectation_suite_name")
    )
    batch = _as_object(meta.get("active_batch_definition"))
    asset_name = _as_string(batch.get("data_asset_name")) or _as_string(meta.get("data_asset_name"))
    return f"{suite_name} on {asset_name}" if suite_name and asset_name else suite_name


def _extract_suites(document: _Object) -> tuple[str, list[_Object]]:
    validation_results = document.get("validation_results")
    if isinstance(validation_results, list):
        return "checkpoint", [_require_suite(entry) for entry in validation_results]
    run_results = document.get("run_results")
    if isinstance(run_results, Mapping):
        # Results are keyed by identifier. Before 0.13 they had no `validation_result` wrapper.
        return "checkpoint", [
            _require_suite(_as_object(entry).get("validation_result", entry))
            for entry in run_results.values()
        ]
    return "suite", [_require_suite(document)]


def _require_suite(value: Json) -> _Object:
    if (
        not isinstance(value, Mapping)
        or not isinstance(value.get("statistics"), Mapping)
        or not isinstance(value.get("results", value.get("expectations")), list)
    ):
        raise EvidenceRejected(_INVALID_RESULT_MESSAGE)
    return value


def _iter_expectations(suite: _Object) -> Iterator[_Expectation]:
    entries = suite.get("results", suite.get("expectations"))
    for entry in entries if isinstance(entries, list) else ():
        if not isinstance(entry, Mapping) or not isinstance(entry.get("success"), bool):
            raise EvidenceRejected("An expectation in the result has no boolean success field.")
        # The type is in expectation_config.type (1.x), expectation_config.expectation_type (0.18),
        # or at the top level (`describe()` output).
        config = _as_object(entry.get("expectation_config")) or entry
        kind = _as_string(config.get("type")) or _as_string(config.get("expectation_type"))
        if not kind:
            raise EvidenceRejected("An expectation in the result has no type.")
        yield _Expectation(
            kind=kind,
            column=_as_string(_as_object(config.get("kwargs")).get("column")),
            passed=entry["success"] is True,
            raised=_has_exception(entry.get("exception_info")),
            unexpected_percent=_as_percent(
                _as_object(entry.get("result")).get("unexpected_percent")
            ),
            severity=_as_string(config.get("severity")),
        )


def _as_percent(value: Json) -> float | None:
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    # The range check also rejects NaN.
    return value if 0 <= value <= 100 else None  # noqa: PLR2004 -- per cent


def _has_exception(info: Json) -> bool:
    """Return whether the expectation raised an exception. Version 1.x nests this under the metric ID."""
    if not isinstance(info, Mapping):
        return False
    return info.get("raised_exception") is True or any(
        _as_object(entry).get("raised_exception") is True for entry in info.values()
    )


def _get_declared_count(suite: _Object) -> int:
    number = _as_object(suite.get("statistics")).get("evaluated_expectations")
    if isinstance(number, bool) or not isinstance(number, int | float):
        return 0
    return int(number) if math.isfinite(number) else 0


def _evaluate_outcome(
    expectations: Sequence[_Expectation], declared: int, *, reported_success: bool
) -> EvidenceOutcome:
    if any(expectation.raised for expectation in expectations):
        return EvidenceOutcome.ERROR
    if any(not expectation.passed for expectation in expectations):
        return EvidenceOutcome.FAIL
    if not expectations or declared != len(expectations):
        return EvidenceOutcome.INCONCLUSIVE
    # Use `error`, not `fail`: a gate that checks the counts would pass because no expectation
    # failed.
    return EvidenceOutcome.PASS if reported_success else EvidenceOutcome.ERROR


def _format_summary(
    expectations: Sequence[_Expectation], declared: int, outcome: EvidenceOutcome
) -> str:
    if not expectations:
        more = f" Its statistics count {declared}, but none are listed." if declared else ""
        return f"The result contains no expectations, so nothing was checked.{more}"
    raised = sum(expectation.raised for expectation in expectations)
    passed = sum(expectation.passed for expectation in expectations)
    counts = [
        f"{count} {label}"
        for count, label in (
            (passed, "passed"),
            (len(expectations) - passed - raised, "failed"),
            (raised, "raised an error"),
        )
        if count
    ]
    number = len(expectations)
    total = "1 expectation" if number == 1 else f"{number} expectations"
    summary = f"{total}: {', '.join(counts)}."
    if outcome == EvidenceOutcome.INCONCLUSIVE:
        return f"{summary} The statistics count {declared}, so the result is incomplete."
    if outcome == EvidenceOutcome.ERROR and not raised:
        return f"{summary} The result itself reports success: false."
    return summary


def _build_facts(expectations: Sequence[_Expectation]) -> dict[str, Json]:
    raised = sum(expectation.raised for expectation in expectations)
    passed = sum(expectation.passed and not expectation.raised for expectation in expectations)
    columns: dict[str, dict[str, int]] = {}
    for expectation in expectations:
        if expectation.column:
            column_counts = columns.setdefault(
                truncate_line(expectation.column, MAX_NAME_LENGTH), {"held": 0, "failed": 0}
            )
            column_counts[
                "held" if expectation.passed and not expectation.raised else "failed"
            ] += 1
    failures = [
        expectation for expectation in expectations if expectation.raised or not expectation.passed
    ]
    return {
        "expectations": len(expectations),
        "successful": passed,
        "failed": len(expectations) - passed - raised,
        "errors": raised,
        "columns": columns,
        "failures": [_build_failure_facts(entry) for entry in failures[:MAX_LISTED_FAILURES]],
    }


def _build_failure_facts(expectation: _Expectation) -> dict[str, Json]:
    failure: dict[str, Json] = {
        "name": expectation.name,
        "type": truncate_line(expectation.kind, MAX_NAME_LENGTH),
        "column": truncate_line(expectation.column, MAX_NAME_LENGTH),
        "message": _format_failure_message(expectation),
        "severity": truncate_line(expectation.severity, 40),
    }
    if expectation.unexpected_percent is not None:
        failure["unexpected_percent"] = expectation.unexpected_percent
    return failure


def _format_failure_message(expectation: _Expectation) -> str:
    if expectation.raised:
        return "It could not be computed."
    if expectation.unexpected_percent is None:
        return "It did not hold."
    return f"{expectation.unexpected_percent:.4g} % of the values are not as expected."


def _as_object(value: Json) -> _Object:
    return value if isinstance(value, Mapping) else {}


def _as_string(value: Json) -> str:
    return value if isinstance(value, str) else ""
