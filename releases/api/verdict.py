"""The verdict that CI polls: a decision, whether it is final, and the reasons."""

import hashlib
import json
import threading
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from typing import Any, Final

import orjson
from django.conf import settings
from django.utils import timezone

from catalog.models import User
from common.long_polls.channels import get_account_channel, get_queue_channel, get_request_channel
from common.long_polls.hold import Hold
from releases.api.change_request_queries import RequestStatusRow, fetch_request_status
from releases.changes.list_rows import describe_second_person
from releases.clearance.queue_order import describe_request_ahead_in_queue
from releases.rules.blockers.target import explain_outage
from releases.states import FINAL_STATES, RETRY_HINT, ChangeRequestState

MAX_WAIT_SECONDS: Final = 55.0
"""nginx and AWS load balancers end a request after 60 seconds without a response."""
MAX_THREAD_WAIT_SECONDS: Final = 25.0
"""The limit for a long poll that occupies a thread. A stopping gunicorn waits 30 seconds for it."""
DRY_RUN_WAIT_SECONDS: Final = 5.0
"""How long an approval waits for the target's dry run to finish."""
POLL_INTERVAL_SECONDS: Final = 0.5
"""The interval between database checks of a long poll that occupies a thread."""
RETRY_AFTER_SECONDS: Final = 3
"""The polling interval without long polling. A pipeline should learn of a decision within 5 seconds."""

_State = ChangeRequestState
DECISION_BY_STATE: Final[dict[ChangeRequestState, str]] = {
    _State.SUBMITTED: "pending",
    _State.CHECKING: "pending",
    _State.AWAITING_APPROVAL: "pending",
    _State.BLOCKED: "blocked",
    _State.APPROVED: "approved",
    _State.SCHEDULED: "approved",
    _State.QUEUED: "approved",
    _State.DEPLOYING: "approved",
    _State.VERIFYING: "approved",
    _State.REJECTED: "rejected",
    _State.EXPIRED: "rejected",
    _State.WITHDRAWN: "rejected",
    _State.SUPERSEDED: "rejected",
    _State.DEPLOYED: "deployed",
    _State.FAILED: "failed",
    _State.ERRORED: "failed",
    _State.ABORTED_BY_FREEZE: "failed",
    _State.ROLLED_BACK: "failed",
}

# Unless the server holds it, a long poll occupies a thread, so their number is limited.
_long_poll_slots: Final = threading.BoundedSemaphore(settings.VERDICT_WAITERS)


class Verdict:
    """A serialized verdict, its ETag and whether it is final."""

    def __init__(self, status: RequestStatusRow) -> None:
        state = ChangeRequestState(status.state)
        self.done = state in FINAL_STATES
        is_report_only = status.would_block is not None and state != _State.CHECKING
        would_block = _decode_json(status.would_block) if is_report_only else ()
        self.body = orjson.dumps(
            {
                "decision": _get_decision(state, status),
                "done": self.done,
                "may_deploy": _may_deploy(status),
                "blocked_by": status.blocked_by,
                "reasons": [
                    *_iter_reasons(state, status),
                    *(f"Would block: {row['message']}" for row in would_block),
                ],
                "state": status.state,
                "report_only": is_report_only,
            }
        )
        self.etag = f'"{hashlib.blake2b(self.body, digest_size=12).hexdigest()}"'


def hold_verdict(
    number: int,
    hold: Hold,
    *,
    caller: User,
    known_etags: str,
    wait: float,
    access_ends_at: datetime | None,
) -> tuple[Verdict, bool]:
    """Like ``poll_verdict``, but return at once, and ask the server to do the waiting.

    Args:
        access_ends_at: When the caller's token expires.

    Raises:
        NotFound: The caller cannot view the change request.
    """
    now = timezone.now()
    status = fetch_request_status(number, caller=caller)
    verdict = Verdict(status)
    hold.version = hold.version or verdict.etag
    has_changed = verdict.etag != hold.version or verdict.etag not in (known_etags or hold.version)
    remaining = wait - hold.elapsed_seconds
    if remaining <= 0 or verdict.done or has_changed:
        return verdict, True
    if not hold.is_allowed:
        return verdict, False
    channels = [get_request_channel(number), get_account_channel(caller.pk)]
    if status.state == _State.QUEUED:
        channels.append(get_queue_channel(status.environment_id))
    # These times change the response without a write.
    ends = [end for end in (status.check_again_at, access_ends_at) if end and end > now]
    seconds = min([remaining, *((end - now).total_seconds() for end in ends)])
    # After a lost message, an outdated "pending" only delays the client. An approval is read again.
    is_pending = DECISION_BY_STATE[_State(status.state)] in {"pending", "blocked"}
    hold.wait_on(channels, seconds=seconds, is_last=is_pending and seconds == remaining)
    return verdict, True


def poll_verdict(
    number: int, *, caller: User, known_etags: str, wait: float, check_access: Callable[[], None]
) -> tuple[Verdict, bool]:
    """Return the verdict, and False if there was no capacity for long polling.

    Long polling ends as soon as the verdict is final or differs from the client's version. If the
    client has none, it ends when the verdict first changes.

    Args:
        known_etags: The value of ``If-None-Match``.
        wait: The timeout in seconds.
        check_access: Called before each further query. Raises if the caller has lost access.

    Raises:
        NotFound: The caller cannot view the change request.
    """
    verdict = Verdict(fetch_request_status(number, caller=caller))
    has_changed = bool(known_etags) and verdict.etag not in known_etags
    if wait <= 0 or verdict.done or has_changed:
        return verdict, True
    if not _long_poll_slots.acquire(blocking=False):
        return verdict, False
    try:
        deadline = time.monotonic() + min(wait, MAX_THREAD_WAIT_SECONDS)
        while (remaining := deadline - time.monotonic()) > 0:
            time.sleep(min(POLL_INTERVAL_SECONDS, remaining))
            check_access()
            latest = Verdict(fetch_request_status(number, caller=caller))
            if latest.etag != verdict.etag:
                return latest, True
        return verdict, True
    finally:
        _long_poll_slots.release()


def wait_while_checking(number: int, *, caller: User) -> bool:
    """Wait briefly for a dry run or a model's metrics, and return whether the request then left checking.

    Supports clients that read the gates or approve immediately after submitting.
    """
    deadline, has_waited = time.monotonic() + DRY_RUN_WAIT_SECONDS, False
    while (status := fetch_request_status(number, caller=caller)).state == _State.CHECKING:
        remaining = deadline - time.monotonic()
        _, has_waited = poll_verdict(
            number,
            caller=caller,
            known_etags=Verdict(status).etag,
            wait=remaining,
            check_access=lambda: None,
        )
        if remaining <= 0 or not has_waited:
            return False
    return has_waited


def _get_decision(state: ChangeRequestState, status: RequestStatusRow) -> str:
    """A gate that cannot read its source blocks, so that it can be waived. For a pipeline it is pending."""
    blockers = _decode_json(status.blocking) if state == _State.BLOCKED else ()
    if blockers and all(RETRY_HINT in blocker for blocker in blockers):
        return "pending"
    return DECISION_BY_STATE[state]


def _may_deploy(status: RequestStatusRow) -> bool:
    """Return the stored clearance, if it is still current.

    A write that can affect the request makes ``check_again_at`` due in the same transaction, and the next
    freeze never starts before it. So this turns false without waiting for a worker.
    """
    return (
        status.state != _State.CHECKING
        and status.check_again_at is not None
        and status.check_again_at > timezone.now()
        and status.blocked_by is None
        and not _decode_json(status.held_by)
    )


def _iter_reasons(state: ChangeRequestState, status: RequestStatusRow) -> Iterator[str]:
    match state:
        case _State.BLOCKED:
            yield from _decode_json(status.blocking)
        case _State.AWAITING_APPROVAL:
            yield from _describe_missing_approvals(_decode_json(status.rules))
        case _State.SCHEDULED | _State.DEPLOYING if _decode_json(status.held_by):
            yield from _decode_json(status.held_by)
        case _State.QUEUED if status.blocked_by:
            yield describe_request_ahead_in_queue(status.blocked_by).text
        case _State.CHECKING | _State.QUEUED if status.outage:
            yield explain_outage(status.outage).text
        case _State.REJECTED if status.rejection:
            name, comment = status.rejection
            yield f"Rejected by {name}: {comment}"
        case _:
            yield from filter(None, (_STATE_MESSAGES.get(state), status.deployment_reason))
    if status.pending_aliases:
        yield (
            f"Not restored yet: {status.pending_aliases}. Gatehouse moves aliases after the rollout, "
            "and retries while the model registry is unavailable."
        )


def _describe_missing_approvals(rules: list[dict[str, Any]]) -> Iterator[str]:
    for rule in rules:
        if rule.get("missing"):
            names = (
                ", ".join(person["name"] for person in rule["eligible"]) or "no one at the moment"
            )
            title = rule.get("title") or rule["name"]
            yield (
                f"{title}: {rule['given']} of {rule['required']} approvals, {rule['missing']} "
                f"missing. Eligible approvers: {names}. {describe_second_person(rule)}"
            ).rstrip()


def _decode_json(value: Any) -> Any:
    """Decode a JSON column, which Django's cursor returns as text."""
    return json.loads(value) if isinstance(value, str | bytes) else value


_STATE_MESSAGES: Final[dict[ChangeRequestState, str]] = {
    _State.SUBMITTED: "The request is waiting for its gates to be evaluated.",
    _State.CHECKING: "The gates are being evaluated.",
    _State.QUEUED: "The request is queued until a worker or a pipeline run starts it.",
    _State.DEPLOYING: "The deployment is in progress.",
    _State.VERIFYING: "The deployment is being verified.",
    _State.EXPIRED: "The request expired before it was deployed.",
    _State.WITHDRAWN: "The request was withdrawn.",
    _State.SUPERSEDED: "The request was superseded by a newer one.",
    _State.ABORTED_BY_FREEZE: "The deployment was aborted by a freeze.",
    _State.ROLLED_BACK: "The release was deployed and later rolled back.",
}
