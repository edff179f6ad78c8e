"""Explain the failed conditions of a gate expression without quoting the expression."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from common.canonical import Json
from releases.gates.gate import Gate, GateItem
from releases.gates.layout import GateLayout, GateMetric
from releases.gates.messages import describe_values, format_value
from releases.gates.references import find_references
from report_formats.discovery import get_evidence_kind
from report_formats.kind import as_mapping

_PATH: Final = r"""\w+(?:\.\w+|\[(?:\d+|"[^"]*"|'[^']*')\])+"""
_COMPARISON: Final = re.compile(
    rf"""{_PATH}\s*(?P<operator>[=!<>]=|[<>])\s*"""
    r"""(?:(?P<number>-?\d+(?:\.\d+)?)|(?P<literal>true|false|"[^"]*"|'[^']*'))"""
)
_FLAG: Final = re.compile(rf"(?P<negation>!?){_PATH}")
_OPERATORS: Final = {
    ">=": "at least",
    "<=": "at most",
    ">": "more than",
    "<": "less than",
    "==": "exactly",
    "!=": "other than",
}
_VERBS: Final = {"==": "must be", "!=": "must not be"}
_EXPECTS_NONE: Final = frozenset({("==", 0), ("<=", 0), ("<", 1)})
_EXPLAINED_BY_SOURCE: Final = frozenset(
    {"card.complete", "card.reviewed", "!card.overdue", "validation.current"}
)
"""The model card or the validation adds its own message when one of these is false."""


def explain_failure(
    conditions: Sequence[str], variables: Mapping[str, Json], kind: str | None
) -> tuple[str, GateLayout]:
    """Explain each condition, as text and in parts. Only one that is too complex to describe is quoted.

    Args:
        kind: the kind of evidence in ``variables``, if the gate reads any.
    """
    parts: dict[str, GateLayout] = {}
    for condition in conditions:
        if condition in _EXPLAINED_BY_SOURCE:
            continue
        part = _explain_condition(condition, variables, kind) or describe_values(
            condition, variables
        )
        if isinstance(part, GateMetric):
            parts[f"{part.metric} is {part.actual}, the requirement is {part.required}."] = (
                GateLayout(metrics=(part,))
            )
        else:
            parts[f"{part}."] = GateLayout(f"{part}.")
    return " ".join(parts), GateLayout.join(parts.values())


def suggest_next_step(gate: Gate, item: GateItem) -> str:
    """Return the fix from the policy, or that of the evidence kind."""
    if gate.satisfied_by:
        return gate.satisfied_by
    if not gate.evidence:
        return "Use a version that meets the requirement."
    kind = get_evidence_kind(gate.evidence)
    return f"{kind.next_step} and run the pipeline again, or upload a new {kind.report} for {item}."


def _explain_condition(
    condition: str, variables: Mapping[str, Json], kind: str | None
) -> str | GateMetric:
    references = find_references(condition)
    flag, match = _FLAG.fullmatch(condition), _COMPARISON.fullmatch(condition)
    if len(references) != 1:
        return ""
    [reference] = references
    try:
        value = format_value(reference.find(variables))
    except KeyError:
        return ""
    actual = f"{reference.name} is {value}"
    if flag:
        return f"{actual} but must be {'false' if flag['negation'] else 'true'}"
    if match and match["number"]:
        operator, number = match["operator"], match["number"]
        description = ""
        if kind and reference.root == "evidence" and (operator, float(number)) in _EXPECTS_NONE:
            description = describe_by_kind(kind, as_mapping(variables["evidence"]), reference.name)
        return description or GateMetric(reference.name, value, f"{_OPERATORS[operator]} {number}")
    if match and match["operator"] in _VERBS:
        return f"{actual} but {_VERBS[match['operator']]} {match['literal']}"
    return ""


def describe_by_kind(kind: str, facts: Mapping[str, Json], name: str) -> str:
    try:
        return get_evidence_kind(kind).describe_failure(facts, name)
    except KeyError:  # facts stored by an older parser
        return ""
