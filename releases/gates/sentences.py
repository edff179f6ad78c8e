"""Gate messages: the observed values, the rule, and how to fix a failure."""

import json
import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from releases.gates.engine import CouldNotAnswer, NotYesOrNo
from releases.gates.gate import Gate, Item
from releases.gates.references import Reference, references_of
from releases.parsers.known import kind_named

_LONGEST_VALUE: Final = 80
_MOST_PARTS: Final = 10
_MISSING_KEY: Final = re.compile(r'Key not found in map : "(?P<key>.*)"')
_NO_OVERLOAD: Final = re.compile(r"No matching overloads found : (?P<name>\S+)\(")
_HOLDERS: Final = {
    "evidence": "The report",
    "item": "The item",
    "release": "The release",
    "card": "The model card",
}


def report_name(kind: str) -> str:
    """Return the display name of a report of that kind."""
    return kind_named(kind).report


def missing(kind: str, item: Item) -> str:
    return f"No {report_name(kind)} for {item}."


def no_card(gate: Gate, item: Item) -> tuple[str, str]:
    """Return the message and the fix for a missing model card."""
    if item.kind != "model":
        remedy = "Limit the gate to models (applies_to: kinds: [model])."
        return f"{item} is not a model, so it has no model card.", gate.satisfied_by or remedy
    remedy = f"Write the model card for {item} and have another user review it."
    return f"{item} has no model card.", gate.satisfied_by or remedy


def the_report(kind: str, item: Item, name: str = "") -> str:
    """Return the subject of a message about a report; `name` distinguishes reports of one kind."""
    return " ".join(filter(None, ("The", report_name(kind), name, f"for {item}")))


def ran_out(kind: str, item: Item, at: datetime, name: str = "") -> str:
    return f"{the_report(kind, item, name)} expired on {_moment(at)}."


def too_old(kind: str, item: Item, at: datetime, hours: int, name: str = "") -> str:
    age = "1 hour" if hours == 1 else f"{hours} hours"
    return f"{the_report(kind, item, name)} is from {_moment(at)}, older than the {age} this gate accepts."


def parts_missing(kind: str, item: Item, check: str, numbers: Sequence[int]) -> str:
    """Return the message for a sharded run with missing parts."""
    subject = f"The {report_name(kind)} {check}".rstrip()
    part_numbers = _listed([str(number) for number in numbers[:_MOST_PARTS]])
    missing_text = f"part {part_numbers} is" if len(numbers) == 1 else f"parts {part_numbers} are"
    return f"{subject} for {item} is incomplete: {missing_text} missing."


def upload(kind: str, item: Item) -> str:
    return f"Upload a {report_name(kind)} for {item} as evidence of kind {kind}."


def what_would_satisfy(gate: Gate, item: Item) -> str:
    """Return the fix from the policy, or a default that quotes the rule."""
    if gate.satisfied_by:
        return gate.satisfied_by
    if gate.evidence:
        return f"Upload a {report_name(gate.evidence)} for {item} that satisfies {gate.expression}."
    return f"The item must satisfy {gate.expression}."


def seen(expression: str, variables: Mapping[str, Json]) -> str:
    """Return `coverage is 71.2, the rule is evidence.coverage >= 80.0`."""
    values = [_value_seen(reference, variables) for reference in references_of(expression)]
    rule = f"the rule is {expression}"
    return f"{_listed(values)}, {rule}" if values else rule


def could_not_answer(error: CouldNotAnswer, expression: str, variables: Mapping[str, Json]) -> str:
    """Return the message for a rule that could not be evaluated."""
    references = references_of(expression)
    if isinstance(error, NotYesOrNo):
        return f"{_first(seen(expression, variables))}, which returns neither true nor false."
    if match := _MISSING_KEY.search(error.said):
        return _no_such_value(references, variables, match["key"])
    if _NO_OVERLOAD.search(error.said):
        values = _listed([_value_seen(reference, variables) for reference in references])
        return f"The rule {expression} does not match the types of its values: {values}."
    if "divi" in error.said and "zero" in error.said:
        return f"The rule divides by zero: {seen(expression, variables)}."
    if "Iteration budget" in error.said:
        return f"The rule takes too many steps for this report: {expression}."
    return f"The rule {expression} could not be evaluated: {error.said}."


def _no_such_value(references: Sequence[Reference], variables: Mapping[str, Json], key: str) -> str:
    for reference in references:
        try:
            reference.find(variables)
        except KeyError:
            label = _HOLDERS.get(reference.root, "The environment")
            own_name = str(Reference("evidence", reference.steps))
            return f"{label} has no value named {own_name}."
    return f"There is no value named {key}."


def _value_seen(reference: Reference, variables: Mapping[str, Json]) -> str:
    try:
        return f"{reference.name} is {_value(reference.find(variables))}"
    except KeyError:
        return f"{reference} is missing"


def _value(value: Json) -> str:
    match value:
        case None | bool() | str():
            text = json.dumps(value, ensure_ascii=False)
        case int() | float():
            text = repr(value)  # same output as json.dumps, ten times faster
        case Mapping():
            return f"an object with {len(value)} fields"
        case _:
            return f"a list of {len(value)}"
    return text if len(text) <= _LONGEST_VALUE else f"{text[: _LONGEST_VALUE - 1]}…"


def _listed(parts: Sequence[str]) -> str:
    return " and ".join([", ".join(parts[:-1]), parts[-1]] if len(parts) > 1 else parts)


def _first(sentence: str) -> str:
    return sentence[:1].upper() + sentence[1:]


def _moment(at: datetime) -> str:
    return f"{at.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
