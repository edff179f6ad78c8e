"""The session engine. Django counts a session's age from its last write; this counts from the sign-in."""

import time
from datetime import UTC, datetime
from typing import Any, Final

from django.conf import settings
from django.contrib.auth import SESSION_KEY
from django.contrib.sessions.backends import cached_db
from django.contrib.sessions.backends.base import SessionBase
from django.contrib.sessions.models import Session
from django.db.models import QuerySet
from django.utils import timezone

from common.db.compiled_query import compiled_query

ENDS_AT_KEY: Final = "ends_at"


def start_lifetime(session: SessionBase, *, not_after: float | None = None) -> None:
    """End the session after ``SESSION_COOKIE_AGE``, or at the Unix time ``not_after`` if that is earlier."""
    ends_at = time.time() + settings.SESSION_COOKIE_AGE
    session[ENDS_AT_KEY] = min(ends_at, not_after or ends_at)


class SessionStore(cached_db.SessionStore):
    """Sessions with an absolute lifetime (OWASP ASVS 7.3.2). The class name salts their signatures."""

    def load(self) -> dict[str, Any]:
        data = super().load()
        if ENDS_AT_KEY in data and data[ENDS_AT_KEY] <= time.time():
            self._session_key = None
            return {}
        return data

    def _get_session_from_db(self) -> Session | None:
        sessions = _load_session(self.session_key or "", timezone.now())
        if not sessions:
            self._session_key = None
        return next(iter(sessions), None)

    def save(self, must_create: bool = False) -> None:  # noqa: FBT001, FBT002 -- Django's signature
        # A session that an earlier version started has no end yet.
        if not must_create and SESSION_KEY in self and ENDS_AT_KEY not in self:
            start_lifetime(self)
        super().save(must_create)

    def get_expiry_date(self, **kwargs: Any) -> datetime:
        date = super().get_expiry_date(**kwargs)
        ends_at = self.get(ENDS_AT_KEY)
        return min(date, datetime.fromtimestamp(ends_at, UTC)) if ends_at else date


@compiled_query()
def _load_session(key: str, now: datetime) -> QuerySet[Session]:
    return Session.objects.filter(session_key=key, expire_date__gt=now)
