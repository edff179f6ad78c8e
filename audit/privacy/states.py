"""The state machine of an erasure.

```text
requested ──confirm──→ confirmed ──erase──→ erased ──prove──→ proven
    └──────withdraw───────┴──→ withdrawn
```

The requester cannot confirm the erasure. A completed erasure cannot be undone.
"""

from enum import StrEnum

from django.db.models import TextChoices


class ErasureState(TextChoices):
    REQUESTED = "requested", "Awaiting confirmation"
    CONFIRMED = "confirmed", "Queued"
    ERASED = "erased", "Erased, receipt pending"
    PROVEN = "proven", "Erased"
    WITHDRAWN = "withdrawn", "Withdrawn"


class ErasureTransition(StrEnum):
    """The transitions between erasure states."""

    CONFIRM = "confirm"
    ERASE = "erase"
    PROVE = "prove"
    WITHDRAW = "withdraw"


TRANSITIONS: dict[tuple[ErasureState, ErasureTransition], ErasureState] = {
    (ErasureState.REQUESTED, ErasureTransition.CONFIRM): ErasureState.CONFIRMED,
    (ErasureState.REQUESTED, ErasureTransition.WITHDRAW): ErasureState.WITHDRAWN,
    (ErasureState.CONFIRMED, ErasureTransition.WITHDRAW): ErasureState.WITHDRAWN,
    (ErasureState.CONFIRMED, ErasureTransition.ERASE): ErasureState.ERASED,
    (ErasureState.ERASED, ErasureTransition.PROVE): ErasureState.PROVEN,
}


def next_state(state: str, transition: ErasureTransition) -> ErasureState | None:
    """Return the state after a transition, or None if the transition is not allowed."""
    return TRANSITIONS.get((ErasureState(state), transition))
