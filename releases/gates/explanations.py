"""Explain the failed conditions of a gate expression without quoting the expression."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from common.canonical import Json
from releases.gates.gate import Gate, GateItem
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
) -> str:
    """Return a sentence for each condition. Only one that is too complex to describe is quoted.

    Args:
        kind: the kind of evidence in ``variables``, if the gate reads any.
    """
    sentences = (
        _explain_condition(condition, variables, kind) or describe_values(condition, variables)
        for condition in conditions
        if condition not in _EXPLAINED_BY_SOURCE
    )
    return " ".join(f"{sentence}." for sentence in dict.fromkeys(sentences))


def suggest_next_step(gate: Gate, item: GateItem) -> str:
    """Return the fix from the policy, or that of the evidence kind."""
    if gate.satisfied_by:
        return gate.satisfied_by
    if not gate.evidence:
        return "Use a version that meets the requirement."
    kind = get_evidence_kind(gate.evidence)
    return f"{kind.next_step} and upload a new {kind.report} for {item}."


def _explain_condition(condition: str, variables: Mapping[str, Json], kind: str | None) -> str:
    references = find_references(condition)
    flag, match = _FLAG.fullmatch(condition), _COMPARISON.fullmatch(condition)
    if len(references) != 1:
        return ""
    [reference] = references
    try:
        actual = f"{reference.name} is {format_value(reference.find(variables))}"
    except KeyError:
        return ""
    if flag:
        return f"{actual} but must be {'false' if flag['negation'] else 'true'}"
    if match and match["number"]:
        operator, number = match["operator"], match["number"]
        description = ""
        if kind and reference.root == "evidence" and (operator, float(number)) in _EXPECTS_NONE:
            description = describe_by_kind(kind, as_mapping(variables["evidence"]), reference.name)
        return description or f"{actual}, the requirement is {_OPERATORS[operator]} {number}"
    if match and match["operator"] in _VERBS:
        return f"{actual} but {_VERBS[match['operator']]} {match['literal']}"
    return ""


def describe_by_kind(kind: str, facts: Mapping[str, Json], name: str) -> str:
    try:
        return get_evidence_kind(kind).describe_failure(facts, name)
    except KeyError:  # facts stored by an older parser
        return ""
