"""On a rollback, evidence that has merely expired warns instead of blocking.

Old releases have old reports, and nobody should have to rerun a scan during an outage. Missing or failing
evidence still blocks, and expired exceptions (waivers, VEX statements) stay expired.
"""

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from releases.gates import GateOutcome
from releases.outcomes import GateVerdict

if TYPE_CHECKING:
    from releases.findings import GateFinding

BEFORE_ANY_EXPIRY: Final = datetime(1970, 1, 1, tzinfo=UTC)
"""Evaluating a gate at this time disables ``valid_until`` and ``max_age_hours``."""


def warn_about_expiry(actual: "GateFinding", ignoring_expiry: "GateFinding") -> "GateFinding":
    """Return a warning if the gate blocks only because its evidence expired, else the actual result."""
    if actual.lets_through or not ignoring_expiry.lets_through:
        return actual
    message = (
        f"{actual.outcome.sentence} Expired evidence does not block a rollback. "
        f"Last result: {ignoring_expiry.outcome.sentence}"
    )
    return ignoring_expiry._replace(outcome=GateOutcome(GateVerdict.WARN, message))
