"""Record the result of a change request's dry run."""

from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any

from django.db import transaction
from django.utils import timezone

from catalog.models import get_system_user
from common.governance import Safeguard, governed
from common.leases import Lease
from common.retries import backoff
from deployments.actions.claim_dry_run import DRY_RUN_LEASE_DURATION
from deployments.delivery.plan import Delivery
from deployments.executors.work import sanitize_message
from releases.changes.locking import lock_change_request
from releases.context.dry_run import DryRun, DryRunResult
from releases.models import ChangeKind, ChangeRequest, RenderedDiff
from releases.models.target_warnings import TargetWarnings
from releases.states import OPEN_STATES
from releases.workflow.apply_evaluation import apply_evaluation

RETRY_INTERVALS = {
    DryRunResult.ACCEPTED: timedelta(minutes=15),
    DryRunResult.REFUSED: timedelta(minutes=1),
    DryRunResult.NO_ANSWER: timedelta(seconds=10),
}
"""Time until the next dry run, by result. Clusters change, and failures are retried sooner."""
MAX_RETRY_DELAY = timedelta(minutes=5)


@dataclass(frozen=True)
class RenderedChanges:
    """The result of rendering a request.

    Attributes:
        summary: becomes ``DryRun.diff``.
        content: the masked objects; None if the diff is stored already.
        problems: why the request cannot be approved with this diff.
    """

    summary: dict[str, Any]
    content: dict[str, Any] | None = None
    inputs: dict[str, str] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)
    delivery: Delivery | None = None


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_dry_run(
    claimed: ChangeRequest,
    *,
    result: DryRunResult,
    sentence: str,
    changes: RenderedChanges | None = None,
    delivery: Delivery | None = None,
    warnings: TargetWarnings | None = None,
) -> None:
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
    is_new_diff = changes is not None and changes.content is not None
    if (
        is_new_diff
        or result != DryRunResult.NO_ANSWER
        or stored["result"]
        in {
            DryRunResult.WAITING,
            DryRunResult.NO_ANSWER,
        }
    ):
        stored = {
            **stored,
            "result": str(result),
            "sentence": sanitize_message(sentence),
            "at": now.isoformat(),
        }
        change_request.dry_run_warnings = _sanitize(warnings or TargetWarnings()).serialize(
            stored["at"]
        )
    change_request.dry_run = {**stored, "tries": attempts}
    if changes is not None:
        change_request.dry_run["diff"] = changes.summary
    if delivery is not None:
        change_request.delivery = delivery.serialize()
    lease = Lease(claimed, DRY_RUN_LEASE_DURATION, expiry_field="dry_run_due_at", holder_field=None)
    is_urgent = change_request.kind != ChangeKind.PROMOTION  # these do not back off
    change_request.dry_run_due_at = _next_run_at(now, result, 0 if is_urgent else attempts)
    if not lease.release(
        change_request.dry_run_due_at,
        dry_run=change_request.dry_run,
        dry_run_warnings=change_request.dry_run_warnings,
        delivery=change_request.delivery,
    ):
        return
    if changes is not None and is_new_diff:
        _store_diff(change_request, changes)
    apply_evaluation(change_request, by=get_system_user(), why="the dry run finished")


def _store_diff(change_request: ChangeRequest, changes: RenderedChanges) -> None:
    diff = RenderedDiff(
        change_request=change_request,
        environment_id=change_request.environment_id,
        digest=changes.summary["digest"],
        inputs=changes.inputs,
    )
    diff.encrypt(changes.content)
    RenderedDiff.objects.bulk_create([diff], ignore_conflicts=True)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def record_changed_rendering(
    number: int, approved: str, *, error: str = "", is_temporary: bool = False
) -> None:
    """Take back a request that no longer renders as approved, and repeat its dry run.

    Args:
        approved: the digest of the diff that the rendering was compared with.
        error: why it no longer renders at all. Approvals then stay valid in case the same diff returns.
        is_temporary: whether the error is a timeout or an outage, so that the request only waits.
    """
    change_request = lock_change_request(number)
    if change_request.state not in OPEN_STATES:
        return
    if change_request.dry_run.get("diff", {}).get("digest") != approved:
        return
    stored, now = DryRun(**change_request.dry_run), timezone.now()
    result = DryRunResult.NO_ANSWER if is_temporary else DryRunResult.REFUSED
    failed = replace(stored, result=result, sentence=sanitize_message(error), at=now.isoformat())
    change_request.dry_run = failed.serialize() if error else {}
    change_request.dry_run_due_at = _next_run_at(now, result, 0)
    change_request.save(update_fields=["dry_run", "dry_run_due_at"])
    why = "its manifests differ from the approved ones"
    if is_temporary:
        why = "its manifests cannot be rendered at the moment"
    apply_evaluation(change_request, by=get_system_user(), why=why)


def _next_run_at(now: datetime, result: DryRunResult, attempts: int) -> datetime:
    if not attempts:
        return now + RETRY_INTERVALS[result]
    initial, maximum = RETRY_INTERVALS[result].total_seconds(), MAX_RETRY_DELAY.total_seconds()
    return now + timedelta(seconds=backoff(attempts, initial=initial, maximum=maximum))


def _sanitize(warnings: TargetWarnings) -> TargetWarnings:
    return replace(warnings, risks=[sanitize_message(risk) for risk in warnings.risks])
