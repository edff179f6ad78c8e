"""Fields for an expression that only joins simple conditions with ``&&``."""

import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any, Final

from django import forms

from common.forms.numbers import Percent
from releases.forms.policy_rules.base import build_checkboxes
from releases.forms.policy_rules.fields import DecimalTextField, PercentField, is_in_percent
from releases.gates import Gate
from report_formats.discovery import get_uploadable_kinds

_LIMIT: Final = re.compile(
    r"evidence\.([\w.]+) (==(?= 0$)|[<>]=?) (-?[0-9]{1,15}(?:\.[0-9]{1,15})?)"
)
_MEASURING_KINDS: Final = frozenset({"evidently", "fairness", "llm_eval"})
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


def build_expression_fields(gate: Gate) -> dict[str, forms.Field]:
    """Return no fields for any other expression."""
    terms = gate.expression.split(" && ")
    for choices in _REQUIREMENTS:
        if choices.keys() >= set(terms):
            field = build_checkboxes("Requirements", choices.items(), required=True)
            field.initial = terms
            return {"requirements": field}
    if not all(_LIMIT.fullmatch(term) or _GUARD.fullmatch(term) for term in terms):
        return {}
    return {
        f"limit_{index}": build_limit_field(
            gate.evidence or "",
            match[1],
            label=f"{re.sub('[._]', ' ', match[1]).capitalize()}: {_OPERATORS[match[2]]}",
            initial=match[3],
        )
        for index, term in enumerate(terms)
        if (match := _LIMIT.fullmatch(term))
    }


def build_limit_field(kind: str, fact: str, *, label: str, initial: object) -> DecimalTextField:
    """Return the field for a limit, with the fact's unit and range.

    Built-in facts are counts, durations and scores. Other facts may be fractions, and may be
    negative if the current limit is.
    """
    is_built_in = any(
        row.kind == kind and fact.split(".", maxsplit=1)[0] in row.facts
        for row in get_uploadable_kinds()
    )
    is_measured = not is_built_in or kind in _MEASURING_KINDS
    options: dict[str, Any] = {"label": label, "initial": initial, "required": True}
    if is_in_percent(fact) or kind == "web_quality":
        return PercentField(**options)
    if is_measured:
        is_signed = Decimal(str(initial)) < 0
        return DecimalTextField(min_value=None if is_signed else 0, **options)
    maximum = 10 if (kind, fact) == ("scorecard", "score") else None
    return DecimalTextField(percent=Percent.INVALID, min_value=0, max_value=maximum, **options)


def list_limited_facts(expression: str) -> Iterator[tuple[str, str]]:
    """Yield the name of each limit's field, with its fact."""
    for index, term in enumerate(expression.split(" && ")):
        if match := _LIMIT.fullmatch(term):
            yield f"limit_{index}", match[1]


def update_title(title: str, old_limit: object, new_limit: object) -> str:
    """Return the title with the new limit, if it states the old one exactly once."""
    number = re.compile(rf"(?<![\w.]){re.escape(str(old_limit))}(?!\.?\w)")
    return number.sub(str(new_limit), title) if len(number.findall(title)) == 1 else title


def update_expression(expression: str, changed: Mapping[str, Any]) -> str:
    """Return the expression with the values of the changed fields."""
    terms = list(changed.get("requirements") or expression.split(" && "))
    for index, term in enumerate(terms):
        if (limit := changed.get(f"limit_{index}")) and (match := _LIMIT.fullmatch(term)):
            terms[index] = f"evidence.{match[1]} {match[2].replace('==', '<=')} {limit}"
    return " && ".join(terms)
