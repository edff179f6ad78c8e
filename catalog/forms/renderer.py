"""Render common widgets in Python, with output identical to Django's templates.

Django includes a template for every attribute list and option, so a select with two hundred
projects took longer to render than the rest of the page.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from django.forms.renderers import DjangoTemplates
from django.http import HttpRequest
from django.utils.html import conditional_escape
from django.utils.safestring import SafeString, mark_safe

Widget = Mapping[str, Any]


class Renderer(DjangoTemplates):
    """Django's form renderer, with a fast path for common widgets."""

    def render(
        self, template_name: str, context: dict[str, Any], request: HttpRequest | None = None
    ) -> SafeString:
        """Return the HTML of a widget or an error list."""
        if template_name == _ERRORS and not context["errors"]:
            return mark_safe("")
        render_widget = _DRAWN.get(template_name)
        if render_widget:
            return render_widget(context["widget"])
        return mark_safe(super().render(template_name, context, request))  # noqa: S308 -- template output


def _input(widget: Widget) -> SafeString:
    value = "" if widget["value"] is None else f' value="{conditional_escape(widget["value"])}"'
    return mark_safe(  # noqa: S308 -- every value is escaped
        f'<input type="{conditional_escape(widget["type"])}" name="{conditional_escape(widget["name"])}"'
        f"{value}{_attributes(widget)}>"
    )


def _textarea(widget: Widget) -> SafeString:
    return mark_safe(  # noqa: S308 -- as above
        f'<textarea name="{conditional_escape(widget["name"])}"{_attributes(widget)}>\n'
        f"{conditional_escape(widget['value'] or '')}</textarea>"
    )


def _select(widget: Widget) -> SafeString:
    parts = [f'<select name="{conditional_escape(widget["name"])}"{_attributes(widget)}>']
    for group, options, _ in widget["optgroups"]:
        if group:
            parts.append(f'\n  <optgroup label="{conditional_escape(group)}">')
        parts += [
            f'\n  <option value="{conditional_escape(option["value"])}"{_attributes(option)}>'
            f"{conditional_escape(option['label'])}</option>\n"
            for option in options
        ]
        if group:
            parts.append("\n  </optgroup>")
    return mark_safe("".join((*parts, "\n</select>")))  # noqa: S308 -- as above


def _attributes(widget: Widget) -> str:
    return "".join(
        f" {conditional_escape(name)}"
        if value is True
        else f' {conditional_escape(name)}="{conditional_escape(value)}"'
        for name, value in widget["attrs"].items()
        if value is not False
    )


_ERRORS: Final = "django/forms/errors/list/default.html"
_INPUTS: Final = (
    "checkbox", "date", "datetime", "email", "hidden", "input", "number", "password", "text", "time", "url",
)  # fmt: skip
_DRAWN: Final[Mapping[str, Callable[[Widget], SafeString]]] = {
    **{f"django/forms/widgets/{name}.html": _input for name in _INPUTS},
    "django/forms/widgets/select.html": _select,
    "django/forms/widgets/textarea.html": _textarea,
}
