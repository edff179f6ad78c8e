"""Set up Prometheus and Alertmanager to monitor the demo services and send alerts to Gatehouse.

This runs in the background after every start, because the Gatehouse port may change.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from devkit.launcher import preparation
from devkit.launcher.errors import CannotStart
from devkit.launcher.monitors import Monitors


@dataclass(frozen=True)
class DemoMonitors:
    """Background task that sets up demo monitoring."""

    monitors: Monitors
    portal: str
    cluster: str
    environment: Mapping[str, str]
    launch: Callable[[], None]
    say: Callable[[str], None]

    def run(self) -> None:
        """Register the alert source once and start both servers. Print a message on failure."""
        services = f"{self.cluster}/sandbox/v1/metrics"
        self.monitors.configure({"gatehouse": self.portal, "services": services}, self.portal)
        try:
            if not self.monitors.token.exists():
                token = str(self.monitors.token)
                preparation.manage(self.environment, "connect_demo_monitor", token)
            self.launch()
        except CannotStart as error:
            self.say(f"cannot set up Prometheus for the demo: {error}")
