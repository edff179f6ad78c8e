"""Form fields that apply only for certain values of another field.

gatehouse.js hides them otherwise. Without JavaScript, their help text explains when they apply.
"""

from collections.abc import Iterable, Mapping

from django import forms
from django.utils.html import format_html_join
from django.utils.safestring import SafeString


def show_field_when(
    field: forms.Field, choice: str, values: Iterable[str], *, is_needed: bool = False
) -> None:
    """Show a field only while another field has one of the given values.

    Args:
        field: the dependent field.
        choice: the name of the controlling field in the same form.
        values: the values for which the field applies.
        is_needed: whether to mark the field as required then. The action enforces it.
    """
    field.widget.attrs["data-for"] = f"{choice}={' '.join(values)}"
    field.is_needed = is_needed  # type: ignore[attr-defined]  # for components/field.html


def describe_by_choice(choice: str, texts: Mapping[str, str]) -> SafeString:
    """Return a help text with a part for each value of another field. Only the current one is shown."""
    rows = [(choice, value, text) for value, text in texts.items()]
    return format_html_join(" ", '<span data-help-for="{}={}">{}</span>', rows)
