"""Look up custom evidence kinds, which users define in the UI, alongside the installed ones."""

from functools import lru_cache
from time import monotonic
from typing import Final

from releases.models import CustomKind
from releases.parsers.custom import Custom
from releases.parsers.kind import Kind
from releases.parsers.known import kind_to_send, kinds_to_send

_REMEMBERED: Final = 60
"""How long gates may use a cached definition, in seconds."""


def custom_kinds() -> tuple[Kind, ...]:
    """Return the newest version of each custom kind; one query."""
    newest = CustomKind.objects.order_by("name", "-version").distinct("name")
    return tuple(Custom(kind.definition, kind.version) for kind in newest)


def every_kind() -> tuple[Kind, ...]:
    """Return all kinds that can be uploaded; one query."""
    return (*kinds_to_send(), *custom_kinds())


def kind_sent_as(name: str) -> Kind:
    """Return the current definition of a kind; raise EvidenceRejected if the name is unknown."""
    return _newest(name) or kind_to_send(name)


def remembered(name: str) -> Kind | None:
    """Return a custom kind from a one-minute cache, so that gates do not query for it every time."""
    return _within(name, int(monotonic() / _REMEMBERED))


@lru_cache
def _within(name: str, _minute: int) -> Kind | None:
    return _newest(name)


def _newest(name: str) -> Kind | None:
    if any(name == kind.kind for kind in kinds_to_send()):
        return None
    newest = CustomKind.objects.filter(name=name).order_by("-version").first()
    return Custom(newest.definition, newest.version) if newest else None
