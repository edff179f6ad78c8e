"""Tags that display one value: a status, a badge, a time, a digest or a user.

Pages show hundreds of them, so they are rendered in Python instead of by included templates.
"""

from functools import lru_cache

from django import template
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString

from catalog.templatetags import ui
from catalog.templatetags.status_styles import get_status_style

register = template.Library()


@register.simple_tag
def badge(label: object, tone: str, icon: str, *, large: bool = False) -> SafeString:
    """Render a label that is not a status. ``status_styles`` describes the tones."""
    return format_html(
        '<span class="gh-badge gh-tone-{}{}">{}<span>{}</span></span>',
        tone,
        " gh-badge-lg" if large else "",
        ui.icon(icon),
        label,
    )


@register.simple_tag
def status(state: object, label: object = "", *, large: bool = False) -> SafeString:
    """Render a status with the color, icon and name that it has everywhere."""
    if label:
        style = ui.look(state)
        return badge(label, style.tone, style.icon, large=large)
    return _render_status(str(state or ""), large=large)


@lru_cache(maxsize=512)
def _render_status(state: str, *, large: bool) -> SafeString:
    style = get_status_style(state)
    return badge(style.label, style.tone, style.icon, large=large)


@register.simple_tag
def time(when: object, *, relative: bool = False) -> SafeString:
    """Render a date or time in the user's zone. With ``relative``, scripts show "3 hours ago"."""
    local = ui.moment(when)
    return format_html(
        '<time datetime="{}" title="{}"{}>{}</time>',
        ui.utc_iso(when),
        ui.append_utc(local, when),
        " data-relative" if relative else "",
        local,
    )


@register.simple_tag
def copy_button(value: object, label: str, text: str = "") -> SafeString:
    """Render a button that copies the value. Without ``text``, ``label`` names it for screen readers."""
    if text:
        attributes = format_html('class="btn btn-sm" data-copy="{}"', value)
    else:
        attributes = format_html(
            'class="gh-copy" data-copy="{}" aria-label="Copy {} {}"',
            value,
            label,
            ui.short_digest(value),
        )
    return format_html('<button type="button" {}>{} {}</button>', attributes, ui.icon("copy"), text)


@register.simple_tag
def digest(value: object, label: str = "", *, full: bool = False) -> SafeString:
    """Render a digest, shortened unless ``full`` is set, with a copy button."""
    text = value if full else ui.short_digest(value)
    if not full and (algorithm := ui.digest_algorithm(value)):
        text = format_html('<span class="gh-digest-algorithm">{}:</span>{}', algorithm, text)
    return format_html(
        '<span class="gh-digest{}" title="{}"><code>{}</code> {}</span>',
        " gh-digest-full" if full else "",
        value,
        text,
        copy_button(value, label or "digest"),
    )


@register.simple_tag
def avatar(name: object, kind: str = "") -> SafeString:
    """Render initials, or a robot for the kind ``service``. Decorative: show the name next to it."""
    return format_html(
        '<span class="gh-avatar gh-hue-{}" aria-hidden="true">{}</span>',
        ui.hue(name),
        ui.icon("robot") if kind == "service" else ui.initials(name),
    )


@register.simple_tag
def person(name: object, *, kind: str = "", url: str = "", role: str = "") -> SafeString:
    """Render a user's avatar and name."""
    return format_html(
        '<span class="gh-person">{} {}{}</span>',
        avatar(name, kind),
        format_html('<a href="{}">{}</a>', url, name)
        if url
        else format_html("<span>{}</span>", name),
        format_html(' <span class="gh-person-role">{}</span>', role) if role else "",
    )


@register.filter
def inline_code(text: str) -> SafeString:
    """Escape a text of our own, and render its parts in backticks as code."""
    parts = [
        (format_html("<code>{}</code>", part) if position % 2 else part,)
        for position, part in enumerate(text.split("`"))
    ]
    return format_html_join("", "{}", parts)
