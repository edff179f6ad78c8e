"""The verdict that CI polls: a decision, whether it is final, and the reasons."""

import hashlib
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from typing import Any, Final

import orjson
from django.conf import settings
from django.utils import timezone

from catalog.models import User
from common.long_polls.channels import get_account_channel, get_queue_channel, get_request_channel
from common.long_polls.hold import Hold
from releases.api.change_request_queries import RequestStatusRow, fetch_request_status
from releases.api.reasons import decode_json, explain_status, serialize_reasons
from releases.changes.list_rows import describe_second_person
from releases.reasons import ApprovalNeed, Reason, Wait
from releases.reasons.codes.blockers import RETRIED_BLOCKERS
from releases.reasons.explanation import count_reviews, get_reason_urls, select_causes
from releases.states import FINAL_STATES, ChangeRequestState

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
        primary, others = explain_status(status)
        self.body = orjson.dumps(
            {
                "decision": _get_decision(state, primary),
                "done": self.done,
                "may_deploy": _may_deploy(status),
                "blocked_by": status.blocked_by,
                "reasons": list(_render_released_reasons(status, primary)),
                "reason_details": serialize_reasons(primary, others),
                "state": status.state,
                "report_only": status.is_report_only,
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


def _get_decision(state: ChangeRequestState, reasons: Sequence[Reason]) -> str:
    """A gate that cannot read its source blocks, so that it can be waived. For a pipeline it is pending."""
    codes = {reason.code for reason in reasons}
    if state == _State.BLOCKED and codes and codes <= RETRIED_BLOCKERS:
        return "pending"
    if ApprovalNeed.UNACCEPTED_RISK in codes:  # also after a manual deployment has started
        return "pending"
    if Wait.APPROVALS_LOST in codes:
        return "blocked"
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
        and not decode_json(status.held_by)
    )


def _render_released_reasons(status: RequestStatusRow, primary: Sequence[Reason]) -> Iterator[str]:
    if status.state != _State.AWAITING_APPROVAL:
        yield from (reason.text for reason in primary)
        return
    yield from _describe_missing_approvals(decode_json(status.rules))
    yield from (row.explanation for row in primary if row.code == ApprovalNeed.UNACCEPTED_RISK)
    for reason in select_causes(status.state, primary):
        yield " ".join([reason.text, *get_reason_urls(reason)])


def _describe_missing_approvals(rules: list[dict[str, Any]]) -> Iterator[str]:
    for rule in rules:
        if rule.get("missing"):
            names = (
                ", ".join(person["name"] for person in rule["eligible"]) or "no one at the moment"
            )
            given, required = count_reviews([rule])
            title = rule.get("title") or rule["name"]
            yield (
                f"{title}: {given} of {required} approvals, {required - given} "
                f"missing. Eligible approvers: {names}. {describe_second_person(rule)}"
            ).rstrip()
