"""Create and revoke a user's personal calendar feed URL."""

import secrets

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.locking import locked
from catalog.models import User
from catalog.tokens import digest_of
from releases.audit_events import ReleaseEvent
from releases.models import CalendarAddress


@transaction.atomic(durable=True)
def make_calendar_address(*, by: User) -> str:
    """Replace the user's feed URL and return its secret, which is shown only once."""
    user = locked(by)
    _end(user)
    secret = secrets.token_urlsafe(32)
    CalendarAddress.objects.create(person=user, digest=digest_of(secret))
    record(ReleaseEvent.CALENDAR_ADDRESS_MADE, subject=user, by=by)
    return secret


@transaction.atomic(durable=True)
def revoke_calendar_address(*, by: User) -> bool:
    """Revoke the user's feed URL and return whether there was one."""
    user = locked(by)
    if not _end(user):
        return False
    record(ReleaseEvent.CALENDAR_ADDRESS_REVOKED, subject=user, by=by)
    return True


def reader_at(secret: str) -> User | None:
    """Return the active user who owns the feed secret, or None."""
    feeds = CalendarAddress.objects.filter(
        digest=digest_of(secret), revoked_at=None, person__is_active=True
    )
    feed = feeds.select_related("person").first()
    return feed.person if feed else None


def _end(user: User) -> int:
    return CalendarAddress.objects.filter(person=user, revoked_at=None).update(
        revoked_at=timezone.now()
    )
