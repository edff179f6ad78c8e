"""Fields for an expression that only joins simple conditions with ``&&``."""

import re
from collections.abc import Mapping
from typing import Any, Final

from django import forms

from releases.forms.policy_rules.base import DecimalTextField, build_checkboxes

_LIMIT: Final = re.compile(
    r"evidence\.([\w.]+) (==(?= 0$)|[<>]=?) (-?[0-9]{1,15}(?:\.[0-9]{1,15})?)"
)
_GUARD: Final = re.compile(r"has\([\w.]+\)")
_OPERATORS: Final = {
    "==": "at most",
    "<=": "at most",
    ">=": "at least",
    "<": "less than",
    ">": "more than",
}
_REQUIREMENTS: Final = (
    {
        "card.complete": "The card is complete",
        "card.reviewed": "An independent person has reviewed it",
        "!card.overdue": "Its next review is not overdue",
    },
    {
        "validation.current": "The model has a current validation",
        "validation.for_version": "The validation is for this version",
        "validation.open_conditions == 0": "It has no open conditions",
        "validation.overdue_conditions == 0": "It has no overdue conditions",
    },
)


def build_expression_fields(expression: str) -> dict[str, forms.Field]:
    """Return no fields for any other expression."""
    terms = expression.split(" && ")
    for choices in _REQUIREMENTS:
        if choices.keys() >= set(terms):
            field = build_checkboxes("Requirements", choices.items(), required=True)
            field.initial = terms
            return {"requirements": field}
    if not all(_LIMIT.fullmatch(term) or _GUARD.fullmatch(term) for term in terms):
        return {}
    return {
        f"limit_{index}": DecimalTextField(
            label=f"{re.sub('[._]', ' ', match[1]).capitalize()}: {_OPERATORS[match[2]]}",
            initial=match[3],
            required=True,
        )
        for index, term in enumerate(terms)
        if (match := _LIMIT.fullmatch(term))
    }


def update_expression(expression: str, changed: Mapping[str, Any]) -> str:
    """Return the expression with the values of the changed fields."""
    terms = list(changed.get("requirements") or expression.split(" && "))
    for index, term in enumerate(terms):
        if (limit := changed.get(f"limit_{index}")) and (match := _LIMIT.fullmatch(term)):
            terms[index] = f"evidence.{match[1]} {match[2].replace('==', '<=')} {limit}"
    return " && ".join(terms)
