"""Background monitoring and verification of the audit log."""

from typing import Final

from celery import shared_task
from django.core.cache import cache

from assurance.actions.ask_verification import is_asked_for
from assurance.actions.verify_log import verify_and_tell
from audit.completeness.progress import progress
from audit.completeness.watch import verification_is_due
from audit.completeness.watch import watch as watch_over
from audit.origin import Origin, coming_from
from audit.streaming.watching import watch_destinations

NIGHTLY: Final = 3000
"""The time limit in seconds. It must be shorter than the broker's visibility timeout."""
_ASKED: Final = "audit:verification-asked-for"


@shared_task(name="audit.watch", soft_time_limit=60)
def watch() -> None:
    """Raise and resolve alerts, and start a verification if one is overdue or requested."""
    with coming_from(Origin("worker")):
        watch_over()
        watch_destinations()
    is_needed = verification_is_due() or is_asked_for()
    if is_needed and progress() is None and cache.add(_ASKED, 1, NIGHTLY):
        verify.delay()


@shared_task(name="audit.verify", soft_time_limit=NIGHTLY, time_limit=NIGHTLY + 60)
def verify(_request: int | None = None) -> None:
    """Verify the whole log and reconcile it with the tables."""
    with coming_from(Origin("worker")):
        verify_and_tell()
