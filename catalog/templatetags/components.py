"""``{% include %}`` as Django has it, but a small component is drawn once for what it shows.

A badge, a person, a moment, a row of a list look the same wherever the same values are shown, and pages are
made of hundreds of them. So their HTML is kept by the values themselves: whatever differs is drawn anew, and
nothing that is kept can be out of date. A builtin of every template (settings.TEMPLATES).
"""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from datetime import date, datetime
from typing import Any, Final

from django import template
from django.forms import BaseForm, BoundField
from django.template.base import Parser, Token
from django.template.context import Context
from django.template.loader_tags import IncludeNode, do_include
from django.utils.safestring import SafeString
from django.utils.timezone import get_current_timezone_name

register = template.Library()

KEPT: Final = frozenset(
    f"components/{name}.html"
    for name in (
        "account_menu", "avatar", "badge", "breadcrumbs", "copy_button", "diff_table", "diff_value", "digest",
        "field", "fields", "gate_row", "main_menu", "notice", "passage", "person", "phases", "request_row",
        "rule_row", "signature", "state_badge", "tabs", "time", "timeline_entry",
    )
)  # fmt: skip
"""Components that show their values, in the reader's time zone, and nothing else: neither who looks, nor what
time it is now."""

MOST: Final = 4000
"""Pieces of HTML that a process keeps, about a kilobyte each."""

LONGEST: Final = 40_000
"""Characters of a piece that is kept: a choice of hundreds of projects is, a table of as many rows is not."""

_ATOMS: Final = (str, int, date, type(None))
_PLAIN: Final = frozenset({str, int, bool, datetime, type(None)})
_drawn: dict[tuple[Any, ...], SafeString] = {}
_fields: dict[type, tuple[str, ...]] = {}


class NotKept(Exception):
    """A value that does not show all that it is made of."""


class ComponentNode(IncludeNode):
    """An isolated include: of one of ``KEPT``, or of a template that is named only when it is drawn."""

    def render(self, context: Context) -> SafeString:
        """Return what was drawn for the same values, or draw it."""
        name = self.template.resolve(context)
        if name not in KEPT:
            return super().render(context)
        try:
            key = (name, get_current_timezone_name(), *self._values(context))
        except NotKept:
            return super().render(context)
        found = _drawn.get(key)
        if found is None:
            found = super().render(context)
            if len(_drawn) >= MOST:
                _drawn.clear()
            if len(found) <= LONGEST:
                _drawn[key] = found
        return found

    def _values(self, context: Context) -> Iterator[Any]:
        for name, expression in self.extra_context.items():
            yield name
            yield from identity_of(expression.resolve(context))


def forget() -> None:
    """Draw everything anew."""
    _drawn.clear()


def identity_of(value: Any) -> Iterator[Any]:
    """Yield what tells the value from every other one, its type included: 1 is not True, nor is safe unsafe.

    Raises:
        NotKept: it is no atom, and no tuple, list, dictionary or frozen dataclass of atoms.
    """
    kind = type(value)
    yield kind
    if isinstance(value, _ATOMS):
        yield value
        return
    if kind is tuple or kind is list:
        yield len(value)
        for each in value:
            yield from identity_of(each)
        return
    if kind is dict:
        yield from identity_of([*value.items()])
        return
    if isinstance(value, BaseForm):
        yield from _identity_of_form(value)
        return
    if isinstance(value, BoundField):
        yield value.name
        yield from identity_of(value.form)
        return
    members = tuple(map(value.__getattribute__, _fields_of(kind)))
    kinds = tuple(map(type, members))
    # Most rows are made of atoms alone, and a page has dozens.
    yield from (kinds, members) if _PLAIN.issuperset(kinds) else identity_of(members)


def _identity_of_form(form: BaseForm) -> Iterator[Any]:
    """Yield it of an empty form whose ``made_from`` tells it from others of its class."""
    if form.is_bound or not hasattr(form, "made_from"):
        raise NotKept(type(form))
    yield form.auto_id
    yield from identity_of(form.made_from)


def _fields_of(kind: type) -> tuple[str, ...]:
    found = _fields.get(kind)
    if found is None:
        if not is_dataclass(kind) or not kind.__dataclass_params__.frozen:  # type: ignore[attr-defined]  # not in the stubs
            raise NotKept(kind)
        found = _fields[kind] = tuple(each.name for each in fields(kind))
    return found


@register.tag("include")
def include(parser: Parser, token: Token) -> IncludeNode:
    """Read the tag as Django does."""
    node = do_include(parser, token)
    is_constant = isinstance(node.template.var, str)
    if node.isolated_context and (not is_constant or node.template.var in KEPT):
        return ComponentNode(node.template, extra_context=node.extra_context, isolated_context=True)
    return node
