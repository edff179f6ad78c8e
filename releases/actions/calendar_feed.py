"""Create and revoke a user's personal calendar feed URL."""

import secrets

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.accounts.tokens import hash_token
from catalog.db.locking import lock_row
from catalog.models import User
from releases.audit_events import ReleaseEvent
from releases.models import CalendarAddress


@transaction.atomic(durable=True)
def create_calendar_feed(*, by: User) -> str:
    """Replace the user's feed URL and return its secret, which is shown only once."""
    user = lock_row(by)
    _revoke_feeds(user)
    secret = secrets.token_urlsafe(32)
    CalendarAddress.objects.create(person=user, digest=hash_token(secret))
    record(ReleaseEvent.CALENDAR_ADDRESS_MADE, subject=user, by=by)
    return secret


@transaction.atomic(durable=True)
def revoke_calendar_feed(*, by: User) -> bool:
    """Revoke the user's feed URL and return whether there was one."""
    user = lock_row(by)
    if not _revoke_feeds(user):
        return False
    record(ReleaseEvent.CALENDAR_ADDRESS_REVOKED, subject=user, by=by)
    return True


def find_feed_owner(secret: str) -> User | None:
    """Return the active user who owns the feed secret, or None."""
    feeds = CalendarAddress.objects.filter(
        digest=hash_token(secret), revoked_at=None, person__is_active=True
    )
    feed = feeds.select_related("person").first()
    return feed.person if feed else None


def _revoke_feeds(user: User) -> int:
    return CalendarAddress.objects.filter(person=user, revoked_at=None).update(
        revoked_at=timezone.now()
    )
