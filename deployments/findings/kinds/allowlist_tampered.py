"""A finding for an admission allowlist that was deleted or edited in the cluster."""

from typing import Final

from deployments.findings.base import FindingKind


class AllowlistTamperedFinding(FindingKind):
    """Opened and resolved by ``deployments.admission``."""

    name = "allowlist_tampered"
    title = "Allowlist changed outside Gatehouse"
    resolution = "Resolved when Gatehouse has restored the allowlist and 24 hours have passed."
    position = 17
    is_outside_change = True
    is_watched = False


KIND: Final = AllowlistTamperedFinding()
