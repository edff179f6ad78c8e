"""A worker is about to ask a target whether it would take a change request."""

from datetime import timedelta

from django.db import transaction
from django.utils import timezone

from common.leases import Lease
from releases.locking import lock_change_request
from releases.models import ChangeRequest
from releases.states import OPEN

LEASE = timedelta(minutes=2)
"""After that another worker asks: no dry run takes so long."""


@transaction.atomic(durable=True)
def take_up_dry_run(number: int) -> ChangeRequest | None:
    """Return the change request when its question is due, and nobody else asks it meanwhile."""
    change_request = lock_change_request(number)
    due, now = change_request.dry_run_due_at, timezone.now()
    if change_request.state not in OPEN or due is None or due > now:
        return None
    Lease(change_request, LEASE, expiry_field="dry_run_due_at", holder_field=None).acquire()
    return change_request
