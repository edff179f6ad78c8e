"""The verdict that CI polls: a decision, whether it is final, and the reasons."""

import hashlib
import json
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Final

import orjson
from django.conf import settings
from django.utils import timezone

from catalog.models import User
from releases.api.polled import Standing, standing_of
from releases.clearance.turn import describe_blocker
from releases.states import FINAL, ChangeRequestState

LONGEST_WAIT: Final = 25.0
TARGET_SECONDS: Final = 5.0
"""How long an approval waits for the target's dry run to finish."""
LOOKS_EVERY: Final = 0.5
"""The interval between database checks during long polling."""

_S = ChangeRequestState
DECISIONS: Final[dict[ChangeRequestState, str]] = {
    _S.SUBMITTED: "pending",
    _S.CHECKING: "pending",
    _S.AWAITING_APPROVAL: "pending",
    _S.BLOCKED: "blocked",
    _S.APPROVED: "approved",
    _S.SCHEDULED: "approved",
    _S.QUEUED: "approved",
    _S.DEPLOYING: "approved",
    _S.VERIFYING: "approved",
    _S.REJECTED: "rejected",
    _S.EXPIRED: "rejected",
    _S.WITHDRAWN: "rejected",
    _S.SUPERSEDED: "rejected",
    _S.DEPLOYED: "deployed",
    _S.FAILED: "failed",
    _S.ERRORED: "failed",
    _S.ABORTED_BY_FREEZE: "failed",
    _S.ROLLED_BACK: "failed",
}

# Each long poll occupies a web server thread, so their number is limited.
_seats: Final = threading.BoundedSemaphore(settings.VERDICT_WAITERS)


class Verdict:
    """A serialized verdict, its ETag and whether it is final."""

    def __init__(self, status: Standing) -> None:
        state = ChangeRequestState(status.state)
        self.done = state in FINAL
        self.body = orjson.dumps(
            {
                "decision": DECISIONS[state],
                "done": self.done,
                "may_deploy": _may_deploy(status),
                "blocked_by": status.blocked_by,
                "reasons": list(_reasons(state, status)),
                "state": status.state,
            }
        )
        self.etag = f'"{hashlib.blake2b(self.body, digest_size=12).hexdigest()}"'


def verdict_of(
    number: int, *, caller: User, known: str, wait: float, look: Callable[[], None]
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
    verdict = Verdict(standing_of(number, caller=caller))
    has_changed = bool(known) and verdict.etag not in known
    if wait <= 0 or verdict.done or has_changed:
        return verdict, True
    if not _seats.acquire(blocking=False):
        return verdict, False
    try:
        deadline = time.monotonic() + wait
        while (remaining := deadline - time.monotonic()) > 0:
            time.sleep(min(LOOKS_EVERY, remaining))
            look()
            latest = Verdict(standing_of(number, caller=caller))
            if latest.etag != verdict.etag:
                return latest, True
        return verdict, True
    finally:
        _seats.release()


def target_answered(number: int, *, caller: User) -> bool:
    """Wait briefly for a running dry run (``releases.dry_run``) and return whether it finished.

    Supports clients that approve immediately after submitting, which worked before dry runs were
    added.
    """
    if standing_of(number, caller=caller).state != _S.CHECKING:
        return False
    verdict_of(number, caller=caller, known="", wait=TARGET_SECONDS, look=lambda: None)
    return standing_of(number, caller=caller).state != _S.CHECKING


def _may_deploy(status: Standing) -> bool:
    """Return the stored clearance, if it is still current.

    A write that can affect the request makes ``check_again_at`` due in the same transaction, and the next
    freeze never starts before it. So this turns false without waiting for a worker.
    """
    return (
        status.check_again_at is not None
        and status.check_again_at > timezone.now()
        and status.blocked_by is None
        and not _loaded(status.held_by)
    )


def _reasons(state: ChangeRequestState, status: Standing) -> Iterator[str]:
    match state:
        case _S.BLOCKED:
            yield from _loaded(status.blocking)
        case _S.AWAITING_APPROVAL:
            yield from _missing(_loaded(status.rules))
        case _S.SCHEDULED | _S.DEPLOYING if _loaded(status.held_by):
            yield from _loaded(status.held_by)
        case _S.QUEUED if status.blocked_by:
            yield describe_blocker(status.blocked_by)
        case _S.REJECTED if status.rejection:
            name, comment = status.rejection
            yield f"Rejected by {name}: {comment}"
        case _:
            if message := _SENTENCES.get(state):
                yield message
            if status.deployment_reason:
                yield status.deployment_reason


def _missing(rules: list[dict[str, Any]]) -> Iterator[str]:
    for rule in rules:
        if rule.get("missing"):
            names = (
                ", ".join(person["name"] for person in rule["eligible"]) or "no one at the moment"
            )
            title = rule.get("title") or rule["name"]
            yield (
                f"{title}: {rule['given']} of {rule['required']} approvals, {rule['missing']} "
                f"missing. Eligible approvers: {names}."
            )


def _loaded(value: Any) -> Any:
    """Decode a JSON column, which Django's cursor returns as text."""
    return json.loads(value) if isinstance(value, str | bytes) else value


_SENTENCES: Final[dict[ChangeRequestState, str]] = {
    _S.SUBMITTED: "The request is waiting for its gates to be evaluated.",
    _S.CHECKING: "The gates are being evaluated.",
    _S.QUEUED: "The request is queued behind other deployments to the environment.",
    _S.DEPLOYING: "The deployment is in progress.",
    _S.VERIFYING: "The deployment is being verified.",
    _S.EXPIRED: "The request expired before it was deployed.",
    _S.WITHDRAWN: "The request was withdrawn.",
    _S.SUPERSEDED: "The request was superseded by a newer one.",
    _S.ABORTED_BY_FREEZE: "The deployment was aborted by a freeze.",
    _S.ROLLED_BACK: "The release was deployed and later rolled back.",
}
