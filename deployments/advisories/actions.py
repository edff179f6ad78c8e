"""What an administrator can do with the advisory feeds."""

from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.errors import InvalidInput, InvalidState
from catalog.models import User
from catalog.workers.enqueue import enqueue_task
from common.governance import Exemption, governed
from common.http.guard import OutboundRequestBlocked, check_url
from deployments.advisories.audit_events import AdvisoryEvent
from deployments.advisories.models import DEFAULT_KEV_URL, DEFAULT_OSV_URL, FeedSettings
from deployments.advisories.stale_marks import mark_all_stale

SWEEP_TASK: Final = "advisories.sweep"


def require_feed_administrator(by: User) -> None:
    """Raise ``NotPermitted`` for others. Even the list of feeds reveals what all projects use."""
    require_superuser(by, "manage the advisory feeds")


@governed(Exemption.ADMINISTRATION)
@transaction.atomic(durable=True)
def configure_feeds(
    *, enabled: bool, osv_url: str | None = None, kev_url: str | None = None, by: User
) -> None:
    """Save the settings, and restart the synchronization if they changed.

    A URL of None stays as it is, and an empty one stands for the public feed.
    """
    require_feed_administrator(by)
    row = _lock_settings()
    before = row.enabled, row.osv_url, row.kev_url
    if osv_url not in {None, row.osv_url}:
        row.osv_url = _clean_url("osv_url", osv_url or DEFAULT_OSV_URL)
    if kev_url not in {None, row.kev_url}:
        row.kev_url = _clean_url("kev_url", kev_url or DEFAULT_KEV_URL)
    if (enabled, row.osv_url, row.kev_url) == before:
        return
    row.enabled, row.requested_at = enabled, timezone.now() if enabled else None
    row.lease_holder, row.lease_until, row.accepts_removals = "", None, False
    row.save()
    state = "on" if enabled else "off"
    record(
        AdvisoryEvent.CONFIGURED,
        subject=row,
        by=by,
        state=state,
        osv_url=row.osv_url,
        kev_url=row.kev_url,
    )
    mark_all_stale()
    enqueue_task(SWEEP_TASK, row.pk)


@governed(Exemption.ADMINISTRATION)
@transaction.atomic(durable=True)
def request_sync(*, accept_removals: bool = False, by: User) -> None:
    """Have all feeds in use downloaded again, after any synchronization that is running.

    Args:
        accept_removals: whether to accept a download that lacks many known records.
    """
    require_feed_administrator(by)
    row = _lock_settings()
    if not row.enabled:
        raise InvalidState("Advisory feeds are off. Turn them on first.")
    row.requested_at, row.accepts_removals = timezone.now(), accept_removals
    row.save()
    record(AdvisoryEvent.SYNC_REQUESTED, subject=row, by=by, accept_removals=accept_removals)
    enqueue_task(SWEEP_TASK, row.pk)


def _lock_settings() -> FeedSettings:
    return FeedSettings.objects.select_for_update().get_or_create(pk=1)[0]


def _clean_url(field: str, url: str) -> str:
    try:
        check_url(url)
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field(field, error.message) from error
    # A query could hold a credential, and the URL goes into the audit log.
    if "?" in url or not (url.isascii() and url.isprintable()):
        raise InvalidInput.for_field(field, "Enter a URL without a query or special characters.")
    return url
