"""A finding for admission enforcement that was bypassed in the cluster."""

from typing import Final

from deployments.findings.base import FindingKind


class BreakGlassFinding(FindingKind):
    """Opened and resolved by ``deployments.admission``."""

    name = "break_glass"
    title = "Enforcement bypassed"
    resolution = (
        "Resolved when the break-glass has ended and an approver has reviewed it on the "
        "environment's admission enforcement page."
    )
    position = 16
    is_outside_change = True
    is_watched = False


KIND: Final = BreakGlassFinding()
