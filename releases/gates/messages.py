"""Gate messages: the observed values, the rule, and how to fix a failure."""

import json
import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from common.canonical import Json
from releases.gates.engine import NonBooleanResult, RuleEvaluationError
from releases.gates.gate import Gate, GateItem
from releases.gates.references import VariableReference, find_references
from report_formats.discovery import get_evidence_kind

_MAX_VALUE_LENGTH: Final = 80
_MAX_LISTED_PARTS: Final = 10
_MISSING_KEY: Final = re.compile(r'Key not found in map : "(?P<key>.*)"')
_NO_OVERLOAD: Final = re.compile(r"No matching overloads found : (?P<name>\S+)\(")
_VARIABLE_LABELS: Final = {
    "evidence": "The report",
    "item": "The item",
    "release": "The release",
    "card": "The model card",
    "validation": "The validation",
}


def format_report_name(kind: str) -> str:
    return get_evidence_kind(kind).report


def describe_missing_report(kind: str, item: GateItem, dataset: str = "") -> str:
    return f"No {format_report_name(kind)} for {item}{dataset and f' on the dataset {dataset}'}."


def describe_missing_card(gate: Gate, item: GateItem) -> tuple[str, str]:
    """Return the message and the fix for a missing model card."""
    if item.kind != "model":
        remedy = "Limit the gate to models (applies_to: kinds: [model])."
        return f"{item} is not a model, so it has no model card.", gate.satisfied_by or remedy
    remedy = f"Write the model card for {item} and have another user review it."
    return f"{item} has no model card.", gate.satisfied_by or remedy


def describe_report(kind: str, item: GateItem, name: str = "") -> str:
    """Return the subject of a message about a report; `name` distinguishes reports of one kind."""
    return " ".join(filter(None, ("The", format_report_name(kind), name, f"for {item}")))


def describe_expired_report(kind: str, item: GateItem, at: datetime, name: str = "") -> str:
    return f"{describe_report(kind, item, name)} expired on {_format_time(at)}."


def describe_stale_report(
    kind: str, item: GateItem, at: datetime, hours: int, name: str = ""
) -> str:
    age = "1 hour" if hours == 1 else f"{hours} hours"
    return (
        f"{describe_report(kind, item, name)} is from {_format_time(at)}, older than the {age} "
        "this gate accepts."
    )


def describe_missing_parts(kind: str, item: GateItem, check: str, numbers: Sequence[int]) -> str:
    """Return the message for a sharded run with missing parts."""
    subject = f"The {format_report_name(kind)} {check}".rstrip()
    part_numbers = _join_with_and([str(number) for number in numbers[:_MAX_LISTED_PARTS]])
    missing_text = f"part {part_numbers} is" if len(numbers) == 1 else f"parts {part_numbers} are"
    return f"{subject} for {item} is incomplete: {missing_text} missing."


def suggest_upload(kind: str, item: GateItem) -> str:
    return f"Upload a {format_report_name(kind)} for {item} as evidence of kind {kind}."


def suggest_logging(name: str, *, is_alternative: bool = False) -> str:
    return (
        f"{'Or log' if is_alternative else 'Log'} {name} for this model in MLflow: evaluate its models:/m-… "
        "URI, or pass model_id."
    )


def suggest_fix(gate: Gate, item: GateItem) -> str:
    """Return the fix from the policy, or a default that quotes the rule."""
    if gate.satisfied_by:
        return gate.satisfied_by
    if gate.evidence:
        return f"Upload a {format_report_name(gate.evidence)} for {item} that satisfies {gate.expression}."
    return f"The item must satisfy {gate.expression}."


def describe_values(expression: str, variables: Mapping[str, Json]) -> str:
    """Return `coverage is 71.2, the rule is evidence.coverage >= 80.0`."""
    values, rule = list_values(expression, variables), f"the rule is {expression}"
    return f"{values}, {rule}" if values else rule


def list_values(expression: str, variables: Mapping[str, Json]) -> str:
    """Return `coverage is 71.2`, or an empty string if the expression reads nothing."""
    values = [_describe_value(reference, variables) for reference in find_references(expression)]
    return _join_with_and(values) if values else ""


def describe_evaluation_error(
    error: RuleEvaluationError, expression: str, variables: Mapping[str, Json]
) -> str:
    """Return the message for a rule that could not be evaluated."""
    references = find_references(expression)
    if isinstance(error, NonBooleanResult):
        return f"{_capitalize(describe_values(expression, variables))}, which returns neither true nor false."
    if match := _MISSING_KEY.search(error.detail):
        return _describe_missing_value(references, variables, match["key"])
    if _NO_OVERLOAD.search(error.detail):
        values = _join_with_and([_describe_value(reference, variables) for reference in references])
        return f"The rule {expression} does not match the types of its values: {values}."
    if "divi" in error.detail and "zero" in error.detail:
        return f"The rule divides by zero: {describe_values(expression, variables)}."
    if "Iteration budget" in error.detail:
        return f"The rule takes too many steps for this report: {expression}."
    return f"The rule {expression} could not be evaluated: {error.detail}."


def _describe_missing_value(
    references: Sequence[VariableReference], variables: Mapping[str, Json], key: str
) -> str:
    for reference in references:
        try:
            reference.find(variables)
        except KeyError:
            label = _VARIABLE_LABELS.get(reference.root, "The environment")
            own_name = str(VariableReference("evidence", reference.steps))
            return f"{label} has no value named {own_name}."
    return f"There is no value named {key}."


def _describe_value(reference: VariableReference, variables: Mapping[str, Json]) -> str:
    try:
        return f"{reference.name} is {format_value(reference.find(variables))}"
    except KeyError:
        return f"{reference} is missing"


def format_value(value: Json) -> str:
    match value:
        case None | bool() | str():
            text = json.dumps(value, ensure_ascii=False)
        case int() | float():
            text = repr(value)  # same output as json.dumps, ten times faster
        case Mapping():
            return f"an object with {len(value)} field{'' if len(value) == 1 else 's'}"
        case _:
            return f"a list of {len(value)}"
    return text if len(text) <= _MAX_VALUE_LENGTH else f"{text[: _MAX_VALUE_LENGTH - 1]}…"


def _join_with_and(parts: Sequence[str]) -> str:
    return " and ".join([", ".join(parts[:-1]), parts[-1]] if len(parts) > 1 else parts)


def _capitalize(sentence: str) -> str:
    return sentence[:1].upper() + sentence[1:]


def _format_time(at: datetime) -> str:
    return f"{at.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
