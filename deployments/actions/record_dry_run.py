"""Record the result of a change request's dry run."""

from datetime import datetime, timedelta

from django.db import transaction
from django.utils import timezone

from catalog.models import get_system_user
from common.leases import Lease
from common.retries import backoff
from deployments.actions.claim_dry_run import DRY_RUN_LEASE_DURATION
from deployments.executors.work import sanitize_message
from releases.changes.locking import lock_change_request
from releases.evaluation.target_dry_run import DryRunResult
from releases.models import ChangeRequest
from releases.states import OPEN_STATES
from releases.workflow.apply_evaluation import apply_evaluation

RETRY_INTERVALS = {
    DryRunResult.ACCEPTED: timedelta(minutes=15),
    DryRunResult.REFUSED: timedelta(minutes=1),
    DryRunResult.NO_ANSWER: timedelta(seconds=10),
}
"""Time until the next dry run, by result. Clusters change, and failures are retried sooner."""
MAX_RETRY_DELAY = timedelta(minutes=5)


@transaction.atomic(durable=True)
def record_dry_run(claimed: ChangeRequest, *, result: DryRunResult, sentence: str) -> None:
    """Store the result and re-evaluate the request. Discard the result if the target has changed since.

    An unavailable target does not overwrite an earlier result, so an outage does not undo a passed
    dry run.
    """
    change_request = lock_change_request(claimed.number)
    stored = change_request.dry_run
    if change_request.state not in OPEN_STATES or stored.get("target") != claimed.dry_run["target"]:
        return
    now = timezone.now()
    attempts = stored["tries"] + 1 if result == DryRunResult.NO_ANSWER else 0
    if result != DryRunResult.NO_ANSWER or stored["result"] in {
        DryRunResult.WAITING,
        DryRunResult.NO_ANSWER,
    }:
        stored = {
            **stored,
            "result": str(result),
            "sentence": sanitize_message(sentence),
            "at": now.isoformat(),
        }
    change_request.dry_run = {**stored, "tries": attempts}
    lease = Lease(claimed, DRY_RUN_LEASE_DURATION, expiry_field="dry_run_due_at", holder_field=None)
    change_request.dry_run_due_at = _next_run_at(now, result, attempts)
    if not lease.release(change_request.dry_run_due_at, dry_run=change_request.dry_run):
        return
    apply_evaluation(change_request, by=get_system_user(), why="the dry run finished")


def _next_run_at(now: datetime, result: DryRunResult, attempts: int) -> datetime:
    if not attempts:
        return now + RETRY_INTERVALS[result]
    initial, maximum = RETRY_INTERVALS[result].total_seconds(), MAX_RETRY_DELAY.total_seconds()
    return now + timedelta(seconds=backoff(attempts, initial=initial, maximum=maximum))
