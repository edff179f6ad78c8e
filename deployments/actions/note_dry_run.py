"""A target has said whether it would take a change request, or has said nothing."""

from datetime import datetime, timedelta

from django.db import transaction
from django.utils import timezone

from catalog.models import the_portal
from common.leases import Lease
from common.retries import backoff
from deployments.actions.take_up_dry_run import LEASE
from deployments.executors.work import plain
from releases.dry_run import DryRunResult
from releases.locking import lock_change_request
from releases.models import ChangeRequest
from releases.settling import settle
from releases.states import OPEN

AGAIN = {
    DryRunResult.ACCEPTED: timedelta(minutes=15),
    DryRunResult.REFUSED: timedelta(minutes=1),
    DryRunResult.NO_ANSWER: timedelta(seconds=10),
}
"""When to ask again, since clusters change: soon, where somebody waits for another answer."""
LONGEST_PAUSE = timedelta(minutes=5)


@transaction.atomic(durable=True)
def note_dry_run(claimed: ChangeRequest, *, result: DryRunResult, sentence: str) -> None:
    """Keep the answer and draw its consequences; an answer about a target that has changed since is dropped.

    Silence takes back no answer that there is: what would be taken a while ago is no less so for an outage.
    """
    change_request = lock_change_request(claimed.number)
    known = change_request.dry_run
    if change_request.state not in OPEN or known.get("target") != claimed.dry_run["target"]:
        return
    now = timezone.now()
    tries = known["tries"] + 1 if result == DryRunResult.NO_ANSWER else 0
    if result != DryRunResult.NO_ANSWER or known["result"] in {
        DryRunResult.WAITING,
        DryRunResult.NO_ANSWER,
    }:
        known = {**known, "result": str(result), "sentence": plain(sentence), "at": now.isoformat()}
    change_request.dry_run = {**known, "tries": tries}
    lease = Lease(claimed, LEASE, expiry_field="dry_run_due_at", holder_field=None)
    change_request.dry_run_due_at = _next(now, result, tries)
    if not lease.release(change_request.dry_run_due_at, dry_run=change_request.dry_run):
        return
    settle(change_request, by=the_portal(), why="the target was asked whether it would take this")


def _next(now: datetime, result: DryRunResult, tries: int) -> datetime:
    if not tries:
        return now + AGAIN[result]
    initial, maximum = AGAIN[result].total_seconds(), LONGEST_PAUSE.total_seconds()
    return now + timedelta(seconds=backoff(tries, initial=initial, maximum=maximum))
