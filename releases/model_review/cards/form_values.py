"""Convert between card values and form values. List fields have one item per line."""

from typing import Any

from releases.model_review.cards.fields import CardField, CardFieldType


def to_form_value(field: CardField, value: Any) -> Any:
    if field.field_type == CardFieldType.TABLE:
        return list(value or ())
    if field.field_type == CardFieldType.LIST:
        return "\n".join(value or ())
    return str(value or "")


def from_form_value(field: CardField, value: Any) -> Any:
    """Convert a form value to a card value, without validating it."""
    if field.field_type != CardFieldType.LIST:
        return value
    return [line for line in value.splitlines() if line.strip()]
