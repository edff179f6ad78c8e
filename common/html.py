"""Escaping for code that renders hundreds of values per page.

Django's functions of the same names support lazy strings, which makes them several times slower.
"""

from html import escape

from django.utils.safestring import SafeData, SafeString


def conditional_escape(value: object) -> str:
    """Return the value as HTML text, unless it is marked as safe."""
    return str(value) if isinstance(value, SafeData) else escape(str(value))


def format_html(template: str, *values: object) -> SafeString:
    """Insert escaped values into a constant template, as ``str.format`` does."""
    return SafeString(template.format(*map(conditional_escape, values)))
