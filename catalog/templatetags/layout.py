"""Block tags for the structures that pages share: tables, definition lists and menus."""

from collections.abc import Iterable, Sequence
from operator import attrgetter
from typing import Any

from django import template
from django.template.loader import render_to_string
from django.utils.html import format_html
from django.utils.safestring import SafeString

from catalog.templatetags import ui
from catalog.views.sorting import SortHeader

register = template.Library()

Column = str | SortHeader | None


@register.simple_block_tag
def capture(content: SafeString) -> SafeString:
    """Store markup in a variable: ``{% capture as name %}…{% endcapture %}``."""
    return SafeString(content.strip())


@register.simple_block_tag
def table(
    content: SafeString,
    label: str,
    *columns: Column | Sequence[Column],
    css: str = "",
    id: str = "",  # noqa: A002 -- the HTML attribute
    keys: bool = False,
    empty: str = "",
    hint: str = "",
    icon: str = "",
) -> SafeString:
    """Render the enclosed rows as a table. On a phone, each row becomes a block of labeled values.

    Args:
        label: the table's name for screen readers.
        columns: titles, sort headers or lists of them. ``None`` is left out (see ``then``), and
            the title ``Actions`` is only read by screen readers.
        css: variants from tables.css, such as ``gh-table-dense``.
        keys: ``j``, ``k``, Enter and a click open each row's ``data-row-link``.
        empty: the title of the empty state, which has ``hint`` and ``icon`` and replaces a table
            without rows.
    """
    if empty and not content.strip():
        context = {"title": empty, "text": hint, "icon": icon}
        return SafeString(render_to_string("components/empty_state.html", context))
    groups = (entry if isinstance(entry, (list, tuple)) else [entry] for entry in columns)
    headers = (_render_header(column) for group in groups for column in group if column is not None)
    return format_html(
        '<div class="gh-scroll" tabindex="0" role="region" aria-label="{0} table">'
        '<table class="table {1}" aria-label="{0}"{2}{3}>'
        "<thead><tr>{4}</tr></thead><tbody>{5}</tbody></table></div>",
        label,
        css,
        format_html(' id="{}"', id) if id else "",
        " data-row-keys" if keys else "",
        SafeString("\n".join(headers)),
        content,
    )


@register.simple_tag
def cell(text: object, css: str = "") -> SafeString:
    """Render a table cell that may be cut off, with the whole text as its tooltip."""
    return format_html('<td class="{1}" title="{0}">{0}</td>', text, css)


@register.filter
def then(condition: object, column: Column) -> Column:
    """Show a column only if the condition holds: ``may_edit|then:"Actions"``."""
    return column if condition else None


@register.filter
def otherwise(condition: object, column: Column) -> Column:
    """Show a column unless the condition holds."""
    return None if condition else column


@register.filter
def each(items: Iterable[object], attribute: str) -> list[object]:
    """Return an attribute of every item, such as the titles of variable columns."""
    return list(map(attrgetter(attribute), items))


def _render_header(column: object) -> SafeString:
    if isinstance(column, SortHeader):
        return format_html(
            '<th scope="col"{}><a class="gh-sort" href="{}">{} {}</a></th>',
            format_html(' aria-sort="{}"', column.direction) if column.direction else "",
            column.url,
            column.label,
            ui.icon("chevron-down" if column.direction == "descending" else "chevron-up"),
        )
    if column == "Actions":
        return SafeString('<th scope="col"><span class="visually-hidden">Actions</span></th>')
    return format_html('<th scope="col">{}</th>', column)


@register.simple_tag
def breadcrumbs(*links: Sequence[tuple[str, str]] | str) -> SafeString:
    """Render the path to the parent page, from a list of labels and URLs, or from alternating ones."""
    crumbs = links[0] if len(links) == 1 else zip(links[::2], links[1::2], strict=True)
    items = (format_html('<a href="{1}">{0}</a>', *crumb) for crumb in crumbs if crumb[0])
    html = f" {ui.icon('chevron-right')}</li><li>".join(items)
    wrapper = '<nav class="gh-crumbs" aria-label="Breadcrumbs"><ol><li>{}</li></ol></nav>'
    return format_html(wrapper, SafeString(html)) if html else SafeString("")


@register.simple_tag
def fact(name: str, value: object, *, wide: bool = False) -> SafeString:
    """Render one pair of a definition list, ``<dl class="gh-facts">``."""
    return format_html(
        "<div{}><dt>{}</dt> <dd>{}</dd></div>",
        SafeString(' class="gh-wide"') if wide else "",
        name,
        value,
    )


@register.simple_block_tag
def term(content: SafeString, name: str, *, wide: bool = False) -> SafeString:
    """Like ``fact``, for a value with markup."""
    return fact(name, content, wide=wide)


@register.simple_block_tag
def menu(content: SafeString, label: str = "Actions") -> SafeString:
    """Put secondary links, buttons and dialogs in a menu. Renders nothing if there are none."""
    if not content.strip():
        return SafeString("")
    return format_html(
        '<details class="gh-menu"><summary class="btn">{} {}</summary><div>{}</div></details>',
        label,
        ui.icon("chevron-down"),
        content,
    )


@register.simple_tag
def menu_links(links: Iterable[Any], inbox_count: str = "") -> SafeString:
    """Render the list items of a menu in the top bar, from ``MenuItem`` objects."""
    items = (
        format_html(
            '<li><a href="{}"{}>{} <span>{}</span>{}</a></li>',
            link.url,
            SafeString(' aria-current="page"' if link.is_current else ""),
            ui.icon(link.icon),
            link.label,
            inbox_count if link.is_inbox else "",
        )
        for link in links
    )
    return SafeString("\n".join(items))
