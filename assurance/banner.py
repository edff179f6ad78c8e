"""The site-wide banner for audit log alerts."""

from dataclasses import dataclass
from typing import Any, Final

from django.core.cache import cache
from django.http import HttpRequest
from django.utils.functional import SimpleLazyObject

from audit.completeness.alarms import open_alarms
from audit.recovery.tables import NOTHING_BEGINS
from audit.restored import trouble
from catalog.log_readers import reach_of

SECONDS: Final = 15
"""Alerts are cached because every page needs them and they rarely change."""
_KEY: Final = "audit:open-alarms"


@dataclass(frozen=True)
class Banner:
    """The banner's content.

    Messages can name entries and witnesses, so only users who can read the whole log see them.
    """

    sentences: tuple[str, ...]
    is_told: bool

    @property
    def is_restored(self) -> bool:
        """Whether the database was restored and the live state still needs to be confirmed."""
        return NOTHING_BEGINS in self.sentences


def log_alarms(request: HttpRequest) -> dict[str, Any]:
    """Context processor that provides ``log_alarms`` lazily."""
    return {"log_alarms": SimpleLazyObject(lambda: _banner(request))}


def _banner(request: HttpRequest) -> Banner:
    user = getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        return Banner((), is_told=False)
    sentences = _sentences()
    return Banner(sentences, is_told=bool(sentences) and reach_of(user).whole)


def _sentences() -> tuple[str, ...]:
    cached = cache.get(_KEY)
    if cached is None:
        cached = tuple(filter(None, [trouble(), *(alarm.sentence for alarm in open_alarms())]))
        cache.set(_KEY, cached, SECONDS)
    return tuple(cached)
