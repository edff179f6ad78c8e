"""Background monitoring and verification of the audit log."""

from typing import Final

from celery import shared_task
from django.core.cache import cache

from assurance.actions.request_verification import is_verification_requested
from assurance.actions.verify_log import run_log_verification
from audit.integrity.monitoring import check_log_health as watch_over
from audit.integrity.monitoring import is_verification_due
from audit.integrity.progress import get_verification_progress
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.streaming.monitoring import check_destinations

VERIFICATION_TIME_LIMIT: Final = 3000
"""The time limit in seconds. It must be shorter than the broker's visibility timeout."""
_QUEUED_CACHE_KEY: Final = "audit:verification-asked-for"


@shared_task(name="audit.watch", soft_time_limit=60)
def watch() -> None:
    """Raise and resolve alerts, and start a verification if one is overdue or requested."""
    with use_request_origin(RequestOrigin("worker")):
        watch_over()
        check_destinations()
    is_needed = is_verification_due() or is_verification_requested()
    if (
        is_needed
        and get_verification_progress() is None
        and cache.add(_QUEUED_CACHE_KEY, 1, VERIFICATION_TIME_LIMIT)
    ):
        verify.delay()


@shared_task(
    name="audit.verify",
    soft_time_limit=VERIFICATION_TIME_LIMIT,
    time_limit=VERIFICATION_TIME_LIMIT + 60,
)
def verify(_request: int | None = None) -> None:
    """Verify the whole log and reconcile it with the tables."""
    with use_request_origin(RequestOrigin("worker")):
        run_log_verification()
