"""A finding for a deployed version that now fails a gate, due to new evidence or an expired waiver."""

from typing import Final

from deployments.findings.base import FindingKind


class GateRegressionFinding(FindingKind):
    """Opened and resolved by ``recheck_gates``, not by the watcher."""

    name = "no_longer_passes"
    title = "Gate no longer passes"
    resolution = "Resolved when the gate passes again or another version is deployed."
    position = 65
    is_watched = False


KIND: Final = GateRegressionFinding()
