"""Claim a change request's dry run for one worker."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from common.governance import Safeguard, governed
from common.leases import Lease
from releases.changes.locking import lock_change_request
from releases.models import ChangeRequest
from releases.states import OPEN_STATES

DRY_RUN_LEASE_DURATION = timedelta(minutes=2)
"""After this time another worker retries, unless the first one still has the rendering lock."""


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def claim_dry_run(number: int) -> ChangeRequest | None:
    """Lease the change request's dry run and return the request, or None if no dry run is due."""
    change_request = lock_change_request(number)
    due, now = change_request.dry_run_due_at, timezone.now()
    if change_request.state not in OPEN_STATES or due is None or due > now:
        return None
    Lease(
        change_request, DRY_RUN_LEASE_DURATION, expiry_field="dry_run_due_at", holder_field=None
    ).acquire()
    return change_request
