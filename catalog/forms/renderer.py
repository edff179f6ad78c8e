"""Render common widgets in Python, with output identical to Django's templates.

Django includes a template for every attribute list and option, so a select with two hundred
projects took longer to render than the rest of the page.
"""

from collections.abc import Callable, Mapping
from html import escape
from typing import Any, Final

from django.forms.renderers import DjangoTemplates
from django.http import HttpRequest
from django.utils.html import conditional_escape
from django.utils.safestring import SafeString, mark_safe

WidgetContext = Mapping[str, Any]


class Renderer(DjangoTemplates):
    """Django's form renderer, with a fast path for common widgets."""

    def render(
        self, template_name: str, context: dict[str, Any], request: HttpRequest | None = None
    ) -> SafeString:
        """Return the HTML of a widget or an error list."""
        if template_name == _ERROR_LIST_TEMPLATE and not context["errors"]:
            return mark_safe("")
        render_widget = _WIDGET_RENDERERS.get(template_name)
        if render_widget:
            return render_widget(context["widget"])
        return mark_safe(super().render(template_name, context, request))  # noqa: S308 -- template output


def _render_input(widget: WidgetContext) -> SafeString:
    value = "" if widget["value"] is None else f' value="{_escape(widget["value"])}"'
    return mark_safe(  # noqa: S308 -- every value is escaped
        f'<input type="{_escape(widget["type"])}" name="{_escape(widget["name"])}"'
        f"{value}{_render_attributes(widget)}>"
    )


def _render_textarea(widget: WidgetContext) -> SafeString:
    return mark_safe(  # noqa: S308 -- as above
        f'<textarea name="{_escape(widget["name"])}"{_render_attributes(widget)}>\n'
        f"{_escape(widget['value'] or '')}</textarea>"
    )


def _render_select(widget: WidgetContext) -> SafeString:
    parts = [f'<select name="{_escape(widget["name"])}"{_render_attributes(widget)}>']
    for group, options, _ in widget["optgroups"]:
        if group:
            parts.append(f'\n  <optgroup label="{_escape(group)}">')
        parts += [
            f'\n  <option value="{_escape(option["value"])}"{_render_attributes(option)}>'
            f"{_escape(option['label'])}</option>\n"
            for option in options
        ]
        if group:
            parts.append("\n  </optgroup>")
    return mark_safe("".join((*parts, "\n</select>")))  # noqa: S308 -- as above


def _render_attributes(widget: WidgetContext) -> str:
    return "".join(
        f" {_escape(name)}" if value is True else f' {_escape(name)}="{_escape(value)}"'
        for name, value in widget["attrs"].items()
        if value is not False
    )


def _escape(value: Any) -> str:
    """Like ``conditional_escape``, without its overhead for plain strings."""
    return escape(value) if type(value) is str else conditional_escape(value)


_ERROR_LIST_TEMPLATE: Final = "django/forms/errors/list/default.html"
_INPUT_TYPES: Final = (
    "checkbox", "date", "datetime", "email", "hidden", "input", "number", "password", "text", "time", "url",
)  # fmt: skip
_WIDGET_RENDERERS: Final[Mapping[str, Callable[[WidgetContext], SafeString]]] = {
    **{f"django/forms/widgets/{name}.html": _render_input for name in _INPUT_TYPES},
    "django/forms/widgets/select.html": _render_select,
    "django/forms/widgets/textarea.html": _render_textarea,
}
