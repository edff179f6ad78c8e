"""Run Prometheus and Alertmanager, if installed, for `make run` and for tests.

The Debian packages are `prometheus` and `prometheus-alertmanager`. Their system services are not
needed. See https://prometheus.io/docs/prometheus/latest/configuration/configuration/
"""

import json
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from devkit.launcher.layout import ROOT, create_private_directory

ALERT_RULES_FILE: Final = ROOT / "docker" / "prometheus" / "gatehouse.rules.yml"
"""The alerting rules recommended for every installation."""
DEMO_ALERT_RULES_FILE: Final = ROOT / "devkit" / "demo" / "services.rules.yml"
ALERT_SOURCE_NAME: Final = "alertmanager"
"""The name of the demo's alert source."""
_ALERTMANAGERS: Final = ("prometheus-alertmanager", "alertmanager")
"""The executable's name in Debian and upstream."""


def find_monitor_binaries() -> tuple[str, str] | None:
    """Return the paths of Prometheus and Alertmanager, or None if either is missing."""
    prometheus = shutil.which("prometheus")
    alertmanager = next(filter(None, map(shutil.which, _ALERTMANAGERS)), None)
    return (prometheus, alertmanager) if prometheus and alertmanager else None


@dataclass(frozen=True)
class MonitoringStack:
    """Prometheus and Alertmanager, listening on loopback and storing their files in ``home``."""

    prometheus: str
    alertmanager: str
    home: Path
    prometheus_port: int
    alertmanager_port: int
    rules: Sequence[Path] = (ALERT_RULES_FILE, DEMO_ALERT_RULES_FILE)
    interval: str = "5s"
    """The scrape and rule evaluation interval."""

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.prometheus_port}"

    @property
    def token(self) -> Path:
        """The file with the token that Alertmanager uses to post alerts (mode 0600)."""
        return self.home / "token"

    def configure(self, targets: Mapping[str, str], gatehouse_url: str, **intervals: str) -> None:
        """Write both configuration files.

        ``targets`` maps job names to the URLs to scrape, and ``intervals`` to their own intervals.
        """
        create_private_directory(self.home)
        jobs = [
            _build_scrape_job(name, url) | {"scrape_interval": intervals.get(name, self.interval)}
            for name, url in targets.items()
        ]
        alertmanagers = [{"static_configs": [{"targets": [f"127.0.0.1:{self.alertmanager_port}"]}]}]
        self._write(
            "prometheus.yml",
            {
                "global": {"scrape_interval": self.interval, "evaluation_interval": self.interval},
                # An installed package does not include every rule file.
                "rule_files": [str(path) for path in self.rules if path.is_file()],
                "scrape_configs": jobs,
                "alerting": {"alertmanagers": alertmanagers},
            },
        )
        webhook = {
            "url": f"{gatehouse_url}/api/v1/signals/{ALERT_SOURCE_NAME}/",
            "http_config": {"authorization": {"credentials_file": str(self.token)}},
        }
        route = {"receiver": "gatehouse", "group_wait": "1s", "group_interval": "5s"}
        receiver = {"name": "gatehouse", "webhook_configs": [webhook]}
        self._write("alertmanager.yml", {"route": route, "receivers": [receiver]})

    def _write(self, name: str, document: Mapping[str, Any]) -> None:
        (self.home / name).write_text(json.dumps(document, indent=1), encoding="utf-8")

    def prometheus_command(self) -> list[str]:
        """Return the command line that starts Prometheus."""
        return [
            self.prometheus,
            f"--config.file={self.home / 'prometheus.yml'}",
            f"--storage.tsdb.path={self.home / 'prometheus'}",
            "--storage.tsdb.retention.time=7d",
            f"--web.listen-address=127.0.0.1:{self.prometheus_port}",
            "--log.level=warn",
        ]

    def alertmanager_command(self) -> list[str]:
        """Return the command line that starts Alertmanager without clustering."""
        return [
            self.alertmanager,
            f"--config.file={self.home / 'alertmanager.yml'}",
            f"--storage.path={self.home / 'alertmanager'}",
            f"--web.listen-address=127.0.0.1:{self.alertmanager_port}",
            "--cluster.listen-address=",
            "--log.level=warn",
        ]


def _build_scrape_job(name: str, url: str) -> dict[str, Any]:
    host, slash, path = url.removeprefix("http://").partition("/")
    return {
        "job_name": name,
        "metrics_path": f"{slash}{path}" if path else "/metrics",
        "static_configs": [{"targets": [host]}],
    }
