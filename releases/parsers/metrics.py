"""Parser for `gatehouse.metrics/v1`: a JSON object of named numbers, strings and booleans."""

from collections.abc import Mapping
from typing import BinaryIO, Final, TypeAlias

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.coverage_hint import WHAT_TO_DO, is_coverage
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.look import Look
from releases.parsers.metric_names import sayable
from releases.parsers.port import Facts, Parsed
from releases.parsers.strict_json import read_json

_Facts: TypeAlias = dict[str, Json]
SCHEMA: Final = "gatehouse.metrics/v1"
LARGEST: Final = 1024 * 1024
DEEPEST: Final = 5
MOST_VALUES: Final = 1000
LONGEST_TEXT: Final = 1000
_NAMED_IN_SUMMARY: Final = 5


class MetricsParser(Kind):
    """The `metrics` evidence kind. The facts are the uploaded object with normalized names."""

    kind = "metrics"
    version = "2"
    title = "Metrics"
    report = "metrics report"
    hint = "Metrics: a JSON object of numbers, such as coverage or a model's scores"
    facts_for_rules = frozenset({"schema"})

    def looks_like(self, look: Look) -> bool:
        """Match only on an explicit `schema`, because any JSON object could be a metrics report."""
        return look.members.get("schema") == SCHEMA

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        try:
            document = read_json(stream, limit=min(limit, LARGEST))
        except EvidenceRejected:
            if is_coverage(stream):
                raise EvidenceRejected(WHAT_TO_DO) from None
            raise
        if not isinstance(document, Mapping):
            raise EvidenceRejected("A metrics report must be a JSON object of names and values.")
        if document.get("schema", SCHEMA) != SCHEMA:
            raise EvidenceRejected(f"The metrics report's schema must be {SCHEMA}.")
        names: list[str] = []
        facts = _facts(document, (), names)
        if "schema" in facts:
            names.remove("schema")
        if not names:
            return Parsed(
                EvidenceOutcome.INCONCLUSIVE, facts, "The metrics report contains no values."
            )
        return Parsed(EvidenceOutcome.PASS, facts, _summary(names))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of all facts except strings, which only describe the measurement."""
        return frozenset(name for name, value in facts.items() if not isinstance(value, str))


def _facts(metrics: Mapping[str, Json], parent_path: tuple[str, ...], names: list[str]) -> _Facts:
    """Return the object with normalized names, and append each value's dotted name to `names`."""
    if len(parent_path) >= DEEPEST:
        raise EvidenceRejected(
            f"{'.'.join(parent_path)} is nested too deeply. Metrics can have at most {DEEPEST} levels."
        )
    facts: _Facts = {}
    for raw_name, value in metrics.items():
        name = sayable(raw_name)
        if name in facts:
            raise EvidenceRejected(
                f"The metric {clip(raw_name, 60)} is normalized to {name}, which another metric "
                "already uses. Rename one of them."
            )
        facts[name] = _value((*parent_path, name), value, names)
        if len(names) > MOST_VALUES:
            raise EvidenceRejected(f"The report has more than {MOST_VALUES} metric values.")
    return facts


def _value(path: tuple[str, ...], value: Json, names: list[str]) -> Json:
    dotted_name = ".".join(path)
    match value:
        case Mapping():
            return _facts(value, path, names)
        case None:
            raise EvidenceRejected(f"{dotted_name} is null. Remove it or give it a value.")
        case str() if len(value) > LONGEST_TEXT:
            raise EvidenceRejected(f"{dotted_name} is longer than {LONGEST_TEXT} characters.")
        case str() | bool() | int() | float():
            names.append(dotted_name)
            return value
        case _:
            raise EvidenceRejected(
                f"{dotted_name} is a list. Metrics must be numbers, strings or booleans."
            )


def _summary(names: list[str]) -> str:
    name_list = ", ".join(names[:_NAMED_IN_SUMMARY])
    more = f" and {len(names) - _NAMED_IN_SUMMARY} more" if len(names) > _NAMED_IN_SUMMARY else ""
    count = "1 value" if len(names) == 1 else f"{len(names)} values"
    return f"{count}: {clip(name_list, 400)}{more}."
