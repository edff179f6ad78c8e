"""The end of life of hosted models, as claimed at their registration."""

from datetime import date

from catalog.models import Definition


def get_end_of_life(definition: Definition) -> date | None:
    """Return the first day on which the provider no longer serves the model, if known."""
    day = definition.content.get("end_of_life")
    return date.fromisoformat(day) if day else None
