"""The Celery task that starts pending work. It never occupies its worker (docs/adr/0050)."""

import sys
from contextlib import suppress
from typing import Final

from celery import shared_task

from catalog.workers.external_calls import run_external_call
from common.leases import LeaseLost
from deployments.advisories.actions import SWEEP_TASK
from deployments.advisories.lease import acquire_lease
from deployments.advisories.models import FeedSettings, TrackedVersion
from deployments.advisories.process import run_process
from deployments.advisories.sync import find_due_feeds
from deployments.advisories.tracking import find_unmatched_reports, match_reports

_MAX_REPORTS_IN_WORKER: Final = 20
"""Matching this many reports takes less time than starting a process."""


@shared_task(name=SWEEP_TASK, soft_time_limit=60)
def sweep(pk: int = 1) -> None:
    """Match new reports, and start the synchronization if it is due or was interrupted."""
    if FeedSettings.load().enabled:
        run_external_call("advisory feeds", _start_work, pk, is_long=True)


def _start_work(_: int) -> None:
    reports = len(find_unmatched_reports())
    if not (reports or _is_sync_due()) or (lease := acquire_lease()) is None:
        return
    with suppress(LeaseLost):
        if reports <= _MAX_REPORTS_IN_WORKER and not _is_sync_due():
            match_reports(lease)
            if not _is_sync_due():  # The reports can need another feed.
                lease.release()
                return
        command = [sys.executable, "-m", "django", "sync_advisories", lease.row.lease_holder]
        run_process(lease, command)


def _is_sync_due() -> bool:
    return (
        FeedSettings.load().requested_at is not None
        or find_due_feeds().exists()
        or TrackedVersion.objects.filter(is_pending=True).exists()
    )
