"""The state machine of a retraining request.

::

    requested ──→ triggered ──→ running ──→ returned
        ↑  ↘        ↑    ↘         │
        │   unclear ┘     └────────┼→ failed · expired · withdrawn
        └──────┘                   │       ↓
                                   └─  returned, if the version arrives late

``unclear`` needs manual verification, because the tool cannot confirm whether a run started. A new
version completes any request that was not withdrawn. Transitions missing from the table are rejected.
"""

from typing import Final

from django.db.models import TextChoices


class RetrainingState(TextChoices):
    """The status of a retraining request."""

    REQUESTED = "requested", "Requested"
    UNCLEAR = "unclear", "Needs verification"
    TRIGGERED = "triggered", "Triggered"
    RUNNING = "running", "Training"
    RETURNED = "returned", "Completed"
    FAILED = "failed", "Failed"
    EXPIRED = "expired", "Expired"
    WITHDRAWN = "withdrawn", "Withdrawn"


class RetrainingTransition(TextChoices):
    """The transitions of a retraining request."""

    CALL_AGAIN = "call_again", "retry"
    DOUBT = "doubt", "doubt"
    TRIGGER = "trigger", "trigger"
    RUN = "run", "run"
    RETURN = "return", "return"
    FAIL = "fail", "fail"
    EXPIRE = "expire", "expire"
    WITHDRAW = "withdraw", "withdraw"


_S, _V = RetrainingState, RetrainingTransition

OPEN_STATES: Final = (_S.REQUESTED, _S.UNCLEAR, _S.TRIGGERED, _S.RUNNING)
"""A model has at most one request in these states."""

TRANSITIONS: Final[dict[tuple[RetrainingState, RetrainingTransition], RetrainingState]] = {
    (_S.REQUESTED, _V.TRIGGER): _S.TRIGGERED,
    (_S.REQUESTED, _V.DOUBT): _S.UNCLEAR,
    (_S.UNCLEAR, _V.TRIGGER): _S.TRIGGERED,
    (_S.UNCLEAR, _V.CALL_AGAIN): _S.REQUESTED,
    (_S.TRIGGERED, _V.RUN): _S.RUNNING,
    (_S.REQUESTED, _V.FAIL): _S.FAILED,
    (_S.TRIGGERED, _V.FAIL): _S.FAILED,
    (_S.RUNNING, _V.FAIL): _S.FAILED,
    **{(state, _V.RETURN): _S.RETURNED for state in (*OPEN_STATES, _S.FAILED, _S.EXPIRED)},
    **{(state, _V.EXPIRE): _S.EXPIRED for state in OPEN_STATES},
    **{(state, _V.WITHDRAW): _S.WITHDRAWN for state in OPEN_STATES},
}


def get_next_retraining_state(
    state: str, transition: RetrainingTransition
) -> RetrainingState | None:
    """Return the next state, or None if the transition is not allowed."""
    return TRANSITIONS.get((RetrainingState(state), transition))
