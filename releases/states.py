"""The state machine of a change request.

::

    submit → checking ─────────→ awaiting_approval → approved → scheduled ⇄ queued
                ↑  ↘ blocked ↗     │                                          │
                │                  ├→ rejected · expired                      ↓
                │                  ├→ withdrawn · superseded              deploying → verifying → deployed
                │                                                             └────┬────┘            │
                └── content, policy, evidence,                    failed · errored ┤            rolled_back
                    approver eligibility or time changed         aborted_by_freeze ┘

An approved request is ``scheduled`` while something blocks its start
(``releases.blockers.start_check``), and ``queued`` once it may start. ``failed`` is a confirmed
failure, while ``errored`` means that the result is unknown. Transitions that are not in the table
are rejected; a test covers all of them. A report-only request goes from ``checking`` straight to ``queued``.
"""

from typing import Final

from django.db.models import TextChoices


class ChangeRequestState(TextChoices):
    """The states of a change request."""

    SUBMITTED = "submitted", "Submitted"
    CHECKING = "checking", "Checking"
    BLOCKED = "blocked", "Blocked"
    AWAITING_APPROVAL = "awaiting_approval", "Awaiting approval"
    APPROVED = "approved", "Approved"
    SCHEDULED = "scheduled", "Scheduled"
    QUEUED = "queued", "Queued"
    DEPLOYING = "deploying", "Deploying"
    VERIFYING = "verifying", "Verifying"
    DEPLOYED = "deployed", "Deployed"
    REJECTED = "rejected", "Rejected"
    EXPIRED = "expired", "Expired"
    WITHDRAWN = "withdrawn", "Withdrawn"
    SUPERSEDED = "superseded", "Superseded"
    FAILED = "failed", "Failed"
    ERRORED = "errored", "Errored"
    ABORTED_BY_FREEZE = "aborted_by_freeze", "Aborted by freeze"
    ROLLED_BACK = "rolled_back", "Rolled back"


class ChangeRequestTransition(TextChoices):
    """The transitions of a change request. Labels complete the phrase "Cannot … CR-12"."""

    CHECK = "check", "check"
    BLOCK = "block", "block"
    ASK = "ask", "request approval for"
    APPROVE = "approve", "approve"
    SCHEDULE = "schedule", "schedule"
    QUEUE = "queue", "queue"
    REPORT = "report", "skip the approval of"
    START = "start", "start deploying"
    VERIFY = "verify", "verify"
    FINISH = "finish", "finish"
    REJECT = "reject", "reject"
    EXPIRE = "expire", "expire"
    WITHDRAW = "withdraw", "withdraw"
    SUPERSEDE = "supersede", "supersede"
    FAIL = "fail", "fail"
    GIVE_UP = "give_up", "give up on"
    ABORT = "abort", "abort"
    ROLL_BACK = "roll_back", "roll back"


_S = ChangeRequestState
_WAITING = (_S.CHECKING, _S.BLOCKED, _S.AWAITING_APPROVAL)
APPROVED_STATES = (_S.APPROVED, _S.SCHEDULED, _S.QUEUED)
"""Approved, unless the request is report-only, but not started."""
STARTED_STATES = (_S.DEPLOYING, _S.VERIFYING)

TRANSITIONS: dict[tuple[ChangeRequestState, ChangeRequestTransition], ChangeRequestState] = {
    (_S.SUBMITTED, ChangeRequestTransition.CHECK): _S.CHECKING,
    (_S.CHECKING, ChangeRequestTransition.BLOCK): _S.BLOCKED,
    (_S.CHECKING, ChangeRequestTransition.ASK): _S.AWAITING_APPROVAL,
    (_S.CHECKING, ChangeRequestTransition.REPORT): _S.QUEUED,
    (_S.AWAITING_APPROVAL, ChangeRequestTransition.APPROVE): _S.APPROVED,
    (_S.APPROVED, ChangeRequestTransition.SCHEDULE): _S.SCHEDULED,
    (_S.APPROVED, ChangeRequestTransition.QUEUE): _S.QUEUED,
    (_S.SCHEDULED, ChangeRequestTransition.QUEUE): _S.QUEUED,
    (_S.QUEUED, ChangeRequestTransition.SCHEDULE): _S.SCHEDULED,
    (_S.QUEUED, ChangeRequestTransition.START): _S.DEPLOYING,
    (_S.DEPLOYING, ChangeRequestTransition.VERIFY): _S.VERIFYING,
    (_S.VERIFYING, ChangeRequestTransition.FINISH): _S.DEPLOYED,
    (_S.DEPLOYED, ChangeRequestTransition.ROLL_BACK): _S.ROLLED_BACK,
    **{
        (state, ChangeRequestTransition.CHECK): _S.CHECKING
        for state in (*_WAITING, *APPROVED_STATES)
    },
    **{
        (state, ChangeRequestTransition.REJECT): _S.REJECTED
        for state in (*_WAITING, *APPROVED_STATES)
    },
    **{
        (state, ChangeRequestTransition.WITHDRAW): _S.WITHDRAWN
        for state in (_S.SUBMITTED, *_WAITING, *APPROVED_STATES)
    },
    **{
        (state, ChangeRequestTransition.EXPIRE): _S.EXPIRED
        for state in (_S.SUBMITTED, *_WAITING, *APPROVED_STATES)
    },
    **{
        (state, ChangeRequestTransition.SUPERSEDE): _S.SUPERSEDED
        for state in (*_WAITING, *APPROVED_STATES)
    },
    **{(state, ChangeRequestTransition.FAIL): _S.FAILED for state in STARTED_STATES},
    **{(state, ChangeRequestTransition.GIVE_UP): _S.ERRORED for state in STARTED_STATES},
    **{(state, ChangeRequestTransition.ABORT): _S.ABORTED_BY_FREEZE for state in STARTED_STATES},
}

OPEN_STATES = frozenset({_S.SUBMITTED, *_WAITING, *APPROVED_STATES})
"""Not started yet, so changes to content, policy and evidence still apply."""

ACTIVE_STATES = (*sorted(OPEN_STATES), *STARTED_STATES)
"""Submitted and not ended, whether started or not."""

REEVALUATED_STATES = frozenset({*_WAITING, *APPROVED_STATES})
"""Re-evaluated when one of their inputs changes."""

FINAL_STATES = frozenset(
    {
        _S.DEPLOYED,
        _S.REJECTED,
        _S.EXPIRED,
        _S.WITHDRAWN,
        _S.SUPERSEDED,
        _S.FAILED,
        _S.ERRORED,
        _S.ABORTED_BY_FREEZE,
        _S.ROLLED_BACK,
    }
)
"""Terminal states. The only further transition is from ``deployed`` to ``rolled_back``."""

UNSUCCESSFUL_STATES = (_S.FAILED, _S.ERRORED, _S.REJECTED, _S.EXPIRED, _S.ABORTED_BY_FREEZE)
"""Ended unsuccessfully; the requester has to submit a new request."""


RETRY_HINT = "Gatehouse retries automatically."
"""Part of each blocker whose cause is an outside system that could not be read."""


class GateVerdict(TextChoices):
    """The result of a gate."""

    PASS = "pass", "Passed"
    WARN = "warn", "Warning"
    FAIL = "fail", "Failed"
    ERROR = "error", "Error"
    INCONCLUSIVE = "inconclusive", "Inconclusive"
    WAIVED = "waived", "Waived"

    @property
    def is_passing(self) -> bool:
        """Only pass, warn and waived do not block; an inconclusive result does."""
        return self in {GateVerdict.PASS, GateVerdict.WARN, GateVerdict.WAIVED}


class TestingStatus(TextChoices):
    """What the tests of a change showed."""

    PASSED = "passed", "Passed"
    FAILED = "failed", "Failed"
    WAIVED = "waived", "Waived"
    NOT_CHECKED = "not_checked", "Not checked"


NOT_APPLICABLE: Final = "not_applicable"
"""The status of a gate that checked nothing."""


class Independence(TextChoices):
    """Whether someone other than its author approved every part of a change."""

    YES = "yes", "Yes"
    NO = "no", "No"
    UNKNOWN = "unknown", "Unknown"


PIPELINE_EXECUTOR = "pipeline"
"""The executor whose deployments a CI job runs."""
