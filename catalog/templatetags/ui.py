"""Template tags and filters every page shares; the components in templates/components/ use them."""

import hashlib
import re
from datetime import UTC, date, datetime, timedelta
from functools import cache
from typing import Final

from django import forms, template
from django.templatetags.static import static
from django.urls import reverse
from django.utils import timezone
from django.utils.html import conditional_escape, format_html
from django.utils.safestring import SafeString, mark_safe

from catalog import zones
from catalog.templatetags.looks import Look, look_of

register = template.Library()

SPRITE: Final = "vendor/tabler-icons/sprite.svg"
SHORT_DIGEST: Final = 12
AVATAR_HUES: Final = 6
_REQUEST: Final = re.compile(r"\bCR-([0-9]{1,9})\b")
CHOICE_GROUPS: Final = (forms.RadioSelect, forms.CheckboxSelectMultiple)


@register.simple_tag
@cache
def icon(name: str, css_class: str = "") -> SafeString:
    """Draw a symbol of the sprite, hidden from screen readers: the words beside it carry the meaning."""
    return format_html(
        '<svg class="gh-icon {}" aria-hidden="true" focusable="false"><use href="{}#{}"></use></svg>',
        css_class,
        static(SPRITE),
        name,
    )


@register.filter
def look(state: object) -> Look:
    """Tone, icon and label of a state, see looks.py."""
    return look_of(str(state or ""))


@register.filter
def short_digest(digest: object) -> str:
    """The first twelve hexadecimal digits, without the algorithm: `sha256:9f86d0…` → `9f86d081884c`."""
    return str(digest or "").rpartition(":")[2][:SHORT_DIGEST]


@register.filter
def digest_algorithm(digest: object) -> str:
    """What stands before the colon of a digest, or nothing."""
    return str(digest or "").rpartition(":")[0]


@register.filter
def initials(name: object) -> str:
    """At most two letters for an avatar: first and last word."""
    words = _called(name).replace("-", " ").replace("_", " ").split()
    letters = [word[0] for word in (words[:1] + words[1:][-1:])]
    return "".join(letters).upper()


@register.filter
def hue(name: object) -> int:
    """A number from 0 to 5 that stays the same for a name; colours avatars, carries no meaning."""
    return hashlib.sha256(_called(name).encode()).digest()[0] % AVATAR_HUES


def _called(name: object) -> str:
    """Return the name without what stands behind it, such as ``(away until Monday)``."""
    return str(name or "").partition(" (")[0]


@register.filter
def utc_iso(moment: object) -> str:
    """A moment in the form a `datetime` attribute takes, in UTC; a naive one is taken as UTC."""
    if isinstance(moment, datetime):
        return _in_utc(moment).strftime("%Y-%m-%dT%H:%M:%SZ")
    return moment.isoformat() if isinstance(moment, date) else ""


@register.filter
def moment(when: object) -> str:
    """A moment where the reader is: `23 Nov 2026, 15:05 CET`; a date without the time."""
    if isinstance(when, datetime):
        return zones.in_words(_in_utc(when))
    return f"{when.day} {when:%b %Y}" if isinstance(when, date) else ""


@register.filter
def day(when: object) -> str:
    """The day of a moment where the reader is: `23 Nov 2026`."""
    return moment(timezone.localdate(when) if isinstance(when, datetime) else when)


@register.filter
def moment_in_full(when: object) -> str:
    """A moment where the reader is, and the same in UTC, as the log and the API have it."""
    here = moment(when)
    with timezone.override(UTC):
        there = moment(when)
    return here if here == there else f"{here}, which is {there}"


@register.filter(is_safe=True)
def own_times(sentence: object) -> str:
    """A sentence of ours with its moments where the reader is."""
    return zones.with_own_times(str(sentence or ""))


@register.filter
def linked(sentence: object) -> SafeString:
    """Return a sentence in which every change request that it names is a link."""
    return mark_safe(_REQUEST.sub(_link, conditional_escape(str(sentence))))  # noqa: S308 -- escaped before


def _link(named: re.Match[str]) -> str:
    page = reverse("portal:change-request", args=[int(named[1])])
    return format_html('<a href="{}">{}</a>', page, named[0])


@register.filter
def since(moment: object) -> str:
    """How long ago, coarsely: `3 days`; for durations of a state, next to the exact time."""
    if not isinstance(moment, datetime):
        return ""
    return duration(timezone.now() - _in_utc(moment))


@register.filter
def duration(length: object) -> str:
    """A length of time (a timedelta, or a number of seconds) in its two largest units."""
    if isinstance(length, (int, float)):
        length = timedelta(seconds=length)
    if not isinstance(length, timedelta):
        return ""
    seconds = max(0, int(length.total_seconds()))
    minutes, hours, days = seconds // 60, seconds // 3600, seconds // 86400
    if days:
        return f"{days} day{'' if days == 1 else 's'}"
    if hours:
        return f"{hours} h {minutes % 60} min" if minutes % 60 else f"{hours} h"
    if minutes:
        return f"{minutes} min {seconds % 60} s" if seconds % 60 else f"{minutes} min"
    return f"{seconds} s"


@register.filter
def pips(given: object, required: object) -> list[bool]:
    """One entry per required signature, true where it is given: drawn as filled and empty circles."""
    have, need = _count(given), _count(required)
    return [position < have for position in range(need)]


@register.simple_tag
def widget(field: forms.BoundField) -> SafeString:
    """Render a form field's control with the classes of its kind.

    Django itself ties the help text and the errors to the control by aria-describedby.
    """
    return field.as_widget(attrs={"class": _control_class(field)})


@register.simple_tag
def initial_value(field: forms.BoundField) -> SafeString:
    """Send along what a field began with, so that its form knows whether somebody changed it."""
    return field.as_hidden(only_initial=True)


@register.filter
def is_choice_box(field: forms.BoundField) -> bool:
    """Whether the label belongs after the control, as with a single checkbox."""
    return isinstance(field.field.widget, forms.CheckboxInput)


@register.filter
def is_choice_group(field: forms.BoundField) -> bool:
    """Whether the control is a group that wants a fieldset and a legend instead of a label."""
    return isinstance(field.field.widget, CHOICE_GROUPS)


def _control_class(field: forms.BoundField) -> str:
    control = field.field.widget
    own = str(control.attrs.get("class", ""))
    if isinstance(control, CHOICE_GROUPS):
        return own  # Django gives a group's class to its box as well as to each control.
    if isinstance(control, forms.CheckboxInput):
        kind = "form-check-input"
    elif isinstance(control, forms.Select):
        kind = "form-select"
    else:
        kind = "form-control"
    return " ".join(filter(None, [kind, "is-invalid" if field.errors else "", own]))


def _in_utc(moment: datetime) -> datetime:
    return moment.replace(tzinfo=UTC) if timezone.is_naive(moment) else moment.astimezone(UTC)


def _count(amount: object) -> int:
    if isinstance(amount, int):
        return amount
    return len(amount) if isinstance(amount, (list, tuple, set)) else 0
