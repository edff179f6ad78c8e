"""A finding for a change that failed verification when no rollback could be requested."""

from typing import Final

from deployments.findings.base import FindingKind


class RollbackUnavailableFinding(FindingKind):
    """Opened by ``report_rollback_unavailable``, and resolved by the next successful deployment."""

    name = "not_taken_back"
    title = "Rollback unavailable"
    resolution = "Resolved when the next deployment succeeds."
    position = 15
    is_watched = False


KIND: Final = RollbackUnavailableFinding()
