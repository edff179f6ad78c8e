"""A finding for an alert from a monitoring system."""

from typing import Final

from deployments.findings.base import FindingKind


class Alert(FindingKind):
    """Opened and resolved by the alert source, not by the watcher."""

    name = "alert"
    title = "Alert firing"
    resolution = "Resolved when the monitoring system resolves the alert."
    position = 70
    is_watched = False


KIND: Final = Alert()
