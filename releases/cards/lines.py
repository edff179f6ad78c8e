"""Convert between card values and form values. List fields have one item per line."""

from typing import Any

from releases.cards.fields import CardField, Shape


def typed(field: CardField, value: Any) -> Any:
    if field.shape == Shape.ROWS:
        return list(value or ())
    if field.shape == Shape.POINTS:
        return "\n".join(value or ())
    return str(value or "")


def read_typed(field: CardField, value: Any) -> Any:
    """Convert a form value to a card value, without validating it."""
    if field.shape != Shape.POINTS:
        return value
    return [line for line in value.splitlines() if line.strip()]
