"""On a rollback, evidence that has merely expired warns instead of blocking.

Old releases have old reports, and nobody should have to rerun a scan during an outage. Missing or failing
evidence still blocks; see ``recent_state`` for expired waivers.
"""

from releases.gates import GateOutcome
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict


def downgrade_expiry_to_warning(actual: GateFinding, ignoring_expiry: GateFinding) -> GateFinding:
    """Return a warning if the gate blocks only because its evidence expired, else the actual result."""
    if actual.is_passing or not ignoring_expiry.is_passing:
        return actual
    message = (
        f"{actual.outcome.message} Expired evidence does not block a rollback. "
        f"Last result: {ignoring_expiry.outcome.message}"
    )
    return ignoring_expiry._replace(outcome=GateOutcome(GateVerdict.WARN, message))
