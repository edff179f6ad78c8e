"""Match new reports, and synchronize the feeds that are due."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Final

from django.db import transaction
from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models.user import get_system_user
from common.http.guard import OutboundRequestError
from common.leases import LeaseLost
from deployments.advisories.audit_events import AdvisoryEvent
from deployments.advisories.errors import FeedError
from deployments.advisories.importing import FeedImport
from deployments.advisories.lease import FeedLease
from deployments.advisories.matching import match_pending
from deployments.advisories.models import KEV, KEV_MIRROR_URL, Feed
from deployments.advisories.stale_marks import mark_all_stale
from deployments.advisories.states import FeedStatus
from deployments.advisories.tracking import match_reports, update_used_feeds

SYNC_INTERVAL: Final = timedelta(hours=24)
_RETRY_MINUTES: Final = (0, 5, 30, 120, 360)


def find_due_feeds() -> QuerySet[Feed]:
    """Return the feeds to download now. One that is due too far ahead means that the clock was set back."""
    now = timezone.now()
    return Feed.objects.filter(is_used=True).exclude(due_at__range=(now, now + 2 * SYNC_INTERVAL))


def synchronize(lease: FeedLease) -> None:
    """Do all pending work, and release the lease. After a crash, the next run continues."""
    with suppress(LeaseLost):
        match_reports(lease)
        match_pending(lease)
        imports = _start(lease)
        for job in imports:
            try:
                job.run()
            except (FeedError, OutboundRequestError, OSError) as error:
                job.feed.error = _describe_error(job.feed, error)
            else:
                job.feed.error = ""
            match_pending(lease)
            match_reports(lease)
        if imports:
            _finish(lease, imports)
        lease.release()


def _describe_error(feed: Feed, error: Exception) -> str:
    if feed.name != KEV or feed.missing:
        return str(error)
    return (
        f"{error} If CISA's site is unreachable, use its copy as the KEV address: {KEV_MIRROR_URL}"
    )


@transaction.atomic
def _start(lease: FeedLease) -> list[FeedImport]:
    request, now = lease.lock(), timezone.now()
    lease.renew(requested_at=None, accepts_removals=False)
    update_used_feeds()
    used = Feed.objects.filter(is_used=True)
    if request.requested_at:
        used.update(due_at=now, failures=0)
    elif used.filter(failures=0, synced_at__lte=now - SYNC_INTERVAL).exists():
        used.update(due_at=now)  # A feed that was added later joins the daily synchronization.
    feeds = list(find_due_feeds().order_by("name"))
    for feed in feeds:
        # Counted in advance, so that an import that keeps crashing is also retried less often.
        feed.due_at, feed.failures = now + _get_retry_delay(feed), feed.failures + 1
        feed.save()
    return [FeedImport(feed, lease, request.accepts_removals) for feed in feeds]


def _get_retry_delay(feed: Feed) -> timedelta:
    return timedelta(minutes=_RETRY_MINUTES[min(feed.failures, len(_RETRY_MINUTES) - 1)])


@transaction.atomic
def _finish(lease: FeedLease, imports: Sequence[FeedImport]) -> None:
    lease.lock()
    now, feeds = timezone.now(), [job.feed for job in imports]
    for each in imports:
        feed = each.feed
        if each.changed or feed.changed_at is None:
            feed.changed_at = now
        if feed.error:
            feed.due_at = now + _get_retry_delay(feed)
        else:
            feed.due_at, feed.synced_at, feed.failures = now + SYNC_INTERVAL, now, 0
            feed.is_partial = False
        feed.save()
    if all(feed.status == FeedStatus.CURRENT for feed in Feed.objects.filter(is_used=True)):
        lease.update(synced_at=now)
    failed = ", ".join(feed.name for feed in feeds if feed.error)
    record(
        AdvisoryEvent.SYNC_FAILED if failed else AdvisoryEvent.SYNCED,
        subject=lease.row,
        by=get_system_user(),
        outcome="failure" if failed else "success",
        feeds=[feed.name for feed in feeds],
        failed=failed,
        changed=sum(job.changed for job in imports),
    )
    mark_all_stale()
