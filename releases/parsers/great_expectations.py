"""Great Expectations: the result of a suite or of a checkpoint, from 0.9 to 1.x.

Counted from the expectations themselves. The values of the data that a result quotes are left out of the
facts: they may be personal, and no gate needs them.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import (
    Kind,
    as_list,
    as_mapping,
    name_of_all,
    summaries,
    summed,
    worst,
)
from releases.parsers.look import Look
from releases.parsers.port import Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool

_Object = Mapping[str, Json]
LARGEST: Final = 16 * 1024 * 1024
MOST_EXPECTATIONS: Final = 10_000
MOST_FAILURES: Final = 50
LONGEST_NAME: Final = 200
_COUNTS: Final = ("expectations", "successful", "failed", "errors")
_NOT_GX: Final = (
    "This is no result of Great Expectations: it has no success, statistics and results (of a suite), and no"
    " validation_results or run_results (of a checkpoint)."
)


@dataclass(frozen=True, slots=True)
class _Expectation:
    kind: str
    column: str
    held: bool
    raised: bool
    unexpected_percent: float | None
    severity: str

    @property
    def name(self) -> str:
        return clip(f"{self.kind} ({self.column})" if self.column else self.kind, LONGEST_NAME)


class GreatExpectationsParser(Kind):
    """Facts: form, expectations, successful, failed, errors, declared, success, failures, columns."""

    kind = "great_expectations"
    version = "3"
    title = "Great Expectations"
    report = "Great Expectations result"
    hint = "Great Expectations: whether the data is as it should be"
    facts = {
        "expectations": "how many",
        "successful": "that held",
        "failed": "that did not",
        "errors": "that raised an error",
        "columns": "by column: held and failed",
        "failures": "the first 50",
        "success": "what the result says itself",
        "declared": "its own totals",
    }
    presets = (
        Preset(
            "data",
            "The data is as expected",
            "evidence.failed == 0 && evidence.errors == 0",
        ),
    )
    first_facts = _COUNTS
    facts_for_rules = frozenset({"columns"})
    lists_failures = True

    def looks_like(self, look: Look) -> bool:
        """Return whether it is a suite's result or a checkpoint's."""
        names = look.members.keys()
        return "success" in names and (
            {"statistics", "results"} <= names
            or bool({"validation_results", "run_results"} & names)
        )

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the expectations of `stream`; raise EvidenceRejected for what is no such result."""
        document = read_json_of_a_tool(stream, limit=min(limit, LARGEST))
        if not isinstance(document, Mapping) or not isinstance(document.get("success"), bool):
            raise EvidenceRejected(_NOT_GX)
        form, suites = _suites(document)
        expectations = [each for suite in suites for each in _expectations(suite)]
        if len(expectations) > MOST_EXPECTATIONS:
            raise EvidenceRejected(f"The result has more than {MOST_EXPECTATIONS} expectations.")
        declared = sum(_declared(suite) for suite in suites)
        said_success = bool(document["success"])
        facts = _facts(expectations) | {
            "form": form,
            "declared": declared,
            "success": said_success,
        }
        outcome = _outcome(expectations, declared, said_success=said_success)
        name = ", ".join(dict.fromkeys(filter(None, map(_name, suites))))
        summary = _summary(expectations, declared, outcome)
        return Parsed(
            outcome,
            facts,
            summary,
            clip(name, LONGEST_NAME),
            subjects=list(filter(None, map(_name, suites))),
        )

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return the sum."""
        columns: dict[str, dict[str, int]] = {}
        failures: list[Json] = []
        for each in reports:
            failures += as_list(each.facts["failures"])
            for name, counted in as_mapping(each.facts["columns"]).items():
                column = columns.setdefault(name, {"held": 0, "failed": 0})
                for word, number in as_mapping(counted).items():
                    column[word] += number if isinstance(number, int) else 0
        facts = summed(reports, (*_COUNTS, "declared")) | {
            "columns": columns,
            "failures": failures[:MOST_FAILURES],
            "form": ", ".join(sorted({str(each.facts["form"]) for each in reports})),
            "success": all(each.facts["success"] for each in reports),
        }
        return [Parsed(worst(reports), facts, summaries(reports), name_of_all(reports))]


def _name(suite: _Object) -> str:
    """Return what was asked of what: the suite, and the table or file."""
    meta = _object(suite.get("meta"))
    asked = _text(suite.get("suite_name")) or _text(meta.get("expectation_suite_name"))
    batch = _object(meta.get("active_batch_definition"))
    about = _text(batch.get("data_asset_name")) or _text(meta.get("data_asset_name"))
    return f"{asked} on {about}" if asked and about else asked


def _suites(document: _Object) -> tuple[str, list[_Object]]:
    described = document.get("validation_results")
    if isinstance(described, list):
        return "checkpoint", [_suite(each) for each in described]
    ran = document.get("run_results")
    if isinstance(ran, Mapping):
        # By the identifier of each; before 0.13 the result stood there itself.
        return "checkpoint", [
            _suite(_object(each).get("validation_result", each)) for each in ran.values()
        ]
    return "suite", [_suite(document)]


def _suite(value: Json) -> _Object:
    if (
        not isinstance(value, Mapping)
        or not isinstance(value.get("statistics"), Mapping)
        or not isinstance(value.get("results", value.get("expectations")), list)
    ):
        raise EvidenceRejected(_NOT_GX)
    return value


def _expectations(suite: _Object) -> Iterator[_Expectation]:
    listed = suite.get("results", suite.get("expectations"))
    for each in listed if isinstance(listed, list) else ():
        if not isinstance(each, Mapping) or not isinstance(each.get("success"), bool):
            raise EvidenceRejected("An expectation in the result does not say whether it held.")
        # 1.x: expectation_config.type; 0.18: expectation_config.expectation_type; described: at the top.
        asked = _object(each.get("expectation_config")) or each
        kind = _text(asked.get("type")) or _text(asked.get("expectation_type"))
        if not kind:
            raise EvidenceRejected("An expectation in the result has no type.")
        yield _Expectation(
            kind=kind,
            column=_text(_object(asked.get("kwargs")).get("column")),
            held=each["success"] is True,
            raised=_raised(each.get("exception_info")),
            unexpected_percent=_percent(_object(each.get("result")).get("unexpected_percent")),
            severity=_text(asked.get("severity")),
        )


def _percent(value: Json) -> float | None:
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    # NaN is neither above nor below anything.
    return value if 0 <= value <= 100 else None  # noqa: PLR2004 -- per cent


def _raised(info: Json) -> bool:
    """Return whether it could not be computed; 1.x nests the answer below the metric's id."""
    if not isinstance(info, Mapping):
        return False
    return info.get("raised_exception") is True or any(
        _object(each).get("raised_exception") is True for each in info.values()
    )


def _declared(suite: _Object) -> int:
    number = _object(suite.get("statistics")).get("evaluated_expectations")
    if isinstance(number, bool) or not isinstance(number, int | float):
        return 0
    return int(number) if math.isfinite(number) else 0


def _outcome(
    expectations: Sequence[_Expectation], declared: int, *, said_success: bool
) -> EvidenceOutcome:
    if any(each.raised for each in expectations):
        return EvidenceOutcome.ERROR
    if any(not each.held for each in expectations):
        return EvidenceOutcome.FAIL
    if not expectations or declared != len(expectations):
        return EvidenceOutcome.INCONCLUSIVE
    # A gate that reads the counts would pass a `fail` in which every expectation held.
    return EvidenceOutcome.PASS if said_success else EvidenceOutcome.ERROR


def _summary(expectations: Sequence[_Expectation], declared: int, outcome: EvidenceOutcome) -> str:
    if not expectations:
        more = f" The totals declare {declared}; it shows none." if declared else ""
        return f"The result holds no expectation: nothing was checked.{more}"
    raised = sum(each.raised for each in expectations)
    held = sum(each.held for each in expectations)
    counts = [
        f"{count} {word}"
        for count, word in (
            (held, "held"),
            (len(expectations) - held - raised, "did not hold"),
            (raised, "could not be computed"),
        )
        if count
    ]
    number = len(expectations)
    about = "1 expectation" if number == 1 else f"{number} expectations"
    sentence = f"{about}: {', '.join(counts)}."
    if outcome == EvidenceOutcome.INCONCLUSIVE:
        return f"{sentence} The totals declare {declared}: something was lost on the way."
    if outcome == EvidenceOutcome.ERROR and not raised:
        return f"{sentence} The result itself reports success: false."
    return sentence


def _facts(expectations: Sequence[_Expectation]) -> dict[str, Json]:
    raised = sum(each.raised for each in expectations)
    held = sum(each.held and not each.raised for each in expectations)
    columns: dict[str, dict[str, int]] = {}
    for each in expectations:
        if each.column:
            counted = columns.setdefault(clip(each.column, LONGEST_NAME), {"held": 0, "failed": 0})
            counted["held" if each.held and not each.raised else "failed"] += 1
    bad = [each for each in expectations if each.raised or not each.held]
    return {
        "expectations": len(expectations),
        "successful": held,
        "failed": len(expectations) - held - raised,
        "errors": raised,
        "columns": columns,
        "failures": [_failure(each) for each in bad[:MOST_FAILURES]],
    }


def _failure(each: _Expectation) -> dict[str, Json]:
    failure: dict[str, Json] = {
        "name": each.name,
        "type": clip(each.kind, LONGEST_NAME),
        "column": clip(each.column, LONGEST_NAME),
        "message": _said(each),
        "severity": clip(each.severity, 40),
    }
    if each.unexpected_percent is not None:
        failure["unexpected_percent"] = each.unexpected_percent
    return failure


def _said(each: _Expectation) -> str:
    if each.raised:
        return "It could not be computed."
    if each.unexpected_percent is None:
        return "It did not hold."
    return f"{each.unexpected_percent:.4g} % of the values are not as expected."


def _object(value: Json) -> _Object:
    return value if isinstance(value, Mapping) else {}


def _text(value: Json) -> str:
    return value if isinstance(value, str) else ""
