"""A finding for a fix that a person reported, while it is believed to run."""

from typing import Final

from deployments.findings.base import FindingKind


class ManualFixFinding(FindingKind):
    """Opened by ``deployments.manual_fixes``."""

    name = "manual_fix"
    title = "Manual fix"
    resolution = "Resolved when a change request deploys the artifact again."
    position = 17
    is_outside_change = True
    is_watched = False
    can_restore = True


KIND: Final = ManualFixFinding()
