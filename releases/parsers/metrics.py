"""Metrics: a plain JSON object of named numbers, texts and truth values, `gatehouse.metrics/v1`."""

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
    """Reads `gatehouse.metrics/v1`; the facts are the object itself, with names that a rule can say."""

    kind = "metrics"
    version = "2"
    title = "Metrics"
    report = "metrics report"
    hint = "Metrics: a JSON object of numbers, such as coverage or a model's scores"
    facts_for_rules = frozenset({"schema"})

    def looks_like(self, look: Look) -> bool:
        """Return whether it says so itself: any object may be one."""
        return look.members.get("schema") == SCHEMA

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return the metrics of `stream`; raise EvidenceRejected for anything else."""
        try:
            document = read_json(stream, limit=min(limit, LARGEST))
        except EvidenceRejected:
            if is_coverage(stream):
                raise EvidenceRejected(WHAT_TO_DO) from None
            raise
        if not isinstance(document, Mapping):
            raise EvidenceRejected("Metrics are one JSON object of names and values.")
        if document.get("schema", SCHEMA) != SCHEMA:
            raise EvidenceRejected(f"The metrics' schema is not {SCHEMA}.")
        names: list[str] = []
        facts = _facts(document, (), names)
        if "schema" in facts:
            names.remove("schema")
        if not names:
            return Parsed(EvidenceOutcome.INCONCLUSIVE, facts, "The metrics hold no value.")
        return Parsed(EvidenceOutcome.PASS, facts, _summary(names))

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of the numbers; texts say what they are about."""
        return frozenset(name for name, value in facts.items() if not isinstance(value, str))


def _facts(metrics: Mapping[str, Json], inside: tuple[str, ...], names: list[str]) -> _Facts:
    """Return the object as rules read it, and add the full names of its values to `names`."""
    if len(inside) >= DEEPEST:
        raise EvidenceRejected(
            f"{'.'.join(inside)} is nested deeper than the {DEEPEST} levels metrics may have."
        )
    facts: _Facts = {}
    for written, value in metrics.items():
        name = sayable(written)
        if name in facts:
            raise EvidenceRejected(
                f"The metric {clip(written, 60)} would be read as {name}, and that name is taken."
            )
        facts[name] = _value((*inside, name), value, names)
        if len(names) > MOST_VALUES:
            raise EvidenceRejected(f"The metrics hold more than {MOST_VALUES} values.")
    return facts


def _value(path: tuple[str, ...], value: Json, names: list[str]) -> Json:
    where = ".".join(path)
    match value:
        case Mapping():
            return _facts(value, path, names)
        case None:
            raise EvidenceRejected(f"{where} is null; leave the name out or give it a value.")
        case str() if len(value) > LONGEST_TEXT:
            raise EvidenceRejected(f"{where} is longer than {LONGEST_TEXT} characters.")
        case str() | bool() | int() | float():
            names.append(where)
            return value
        case _:
            raise EvidenceRejected(f"{where} is a list; metrics are numbers, texts and booleans.")


def _summary(names: list[str]) -> str:
    shown = ", ".join(names[:_NAMED_IN_SUMMARY])
    more = f" and {len(names) - _NAMED_IN_SUMMARY} more" if len(names) > _NAMED_IN_SUMMARY else ""
    count = "1 value" if len(names) == 1 else f"{len(names)} values"
    return f"{count}: {clip(shown, 400)}{more}."
