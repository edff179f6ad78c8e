"""Stop work created by requests that were in flight when their token was revoked."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from catalog.locking import locked
from catalog.models import ApiToken, the_portal
from catalog.under_way import Cause, stop_under_way

LATEST = timedelta(minutes=15)
"""No request runs longer than this after a revocation."""


@transaction.atomic(durable=True)
def stop_latecomers(token: ApiToken) -> None:
    """Stop the revoked token's remaining pending work. Records nothing if there is none."""
    token = locked(token)
    stop_under_way(Cause(token.user, token), subject=token, by=the_portal())


def lately_revoked() -> list[ApiToken]:
    """Return the recently revoked tokens whose pending work must be stopped."""
    rows = ApiToken.objects.filter(work_is_stopped=True, revoked_at__gt=timezone.now() - LATEST)
    return list(rows.order_by("pk"))
