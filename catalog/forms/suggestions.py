"""A text input with suggestions, for lists that are too long for a select."""

from collections.abc import Iterable
from typing import Any

from django.forms import TextInput
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString

MAX_SUGGESTIONS = 200
"""Maximum suggestions per input. Other values can still be typed."""


class DatalistInput(TextInput):
    """A text input with a ``<datalist>`` of (value, label) pairs. Works without JavaScript."""

    suggestions: Iterable[tuple[str, str]] = ()

    def render(
        self, name: str, value: Any, attrs: dict[str, Any] | None = None, renderer: Any = None
    ) -> SafeString:
        list_id = f"{(attrs or {}).get('id', name)}-suggestions"
        control = super().render(
            name, value, {**(attrs or {}), "list": list_id, "autocomplete": "off"}, renderer
        )
        options = format_html_join("", '<option value="{}">{}</option>', self.suggestions)
        return format_html('{}<datalist id="{}">{}</datalist>', control, list_id, options)
