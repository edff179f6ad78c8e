"""The site-wide banner for audit log alerts."""

from dataclasses import dataclass
from typing import Any, Final

from django.core.cache import cache
from django.http import HttpRequest
from django.utils.functional import SimpleLazyObject

from audit.integrity.alerts import get_open_integrity_alerts
from audit.integrity.models import IntegrityAlertKind
from audit.status.restore_detection import get_restore_error
from catalog.access.audit_log_readers import get_audit_scope

CACHE_SECONDS: Final = 15
"""Alerts are cached because every page needs them and they rarely change."""
_CACHE_KEY: Final = "audit:open-alerts"


@dataclass(frozen=True)
class LogAlertBanner:
    """The banner's content.

    Messages can name entries and witnesses, so only users who can read the whole log see them.
    """

    sentences: tuple[str, ...]
    shows_details: bool
    is_restored: bool = False
    """Whether the database was restored and the live state still needs to be confirmed."""


def log_alarms(request: HttpRequest) -> dict[str, Any]:
    """Context processor that provides ``log_alarms`` lazily."""
    return {"log_alarms": SimpleLazyObject(lambda: _build_banner(request))}


def _build_banner(request: HttpRequest) -> LogAlertBanner:
    user = getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        return LogAlertBanner((), shows_details=False)
    sentences, is_restored = _get_alerts()
    shows_details = bool(sentences) and get_audit_scope(user).is_global
    return LogAlertBanner(sentences, shows_details, is_restored)


def _get_alerts() -> tuple[tuple[str, ...], bool]:
    cached: tuple[tuple[str, ...], bool] | None = cache.get(_CACHE_KEY)
    if cached is None:
        alerts = list(get_open_integrity_alerts())
        messages = filter(None, [get_restore_error(), *(alert.sentence for alert in alerts)])
        cached = tuple(messages), any(alert.kind == IntegrityAlertKind.RESTORED for alert in alerts)
        cache.set(_CACHE_KEY, cached, CACHE_SECONDS)
    return cached
