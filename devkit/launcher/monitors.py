"""Prometheus and Alertmanager beside `make run`, where they are installed, and in the tests.

Debian has them as `prometheus` and `prometheus-alertmanager`; the system services that these packages
bring are not needed. https://prometheus.io/docs/prometheus/latest/configuration/configuration/
"""

import json
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from devkit.launcher.layout import ROOT, private_directory

RULES: Final = ROOT / "docker" / "prometheus" / "gatehouse.rules.yml"
"""What an installation's own Prometheus should look after, too."""
DEMO_RULES: Final = ROOT / "devkit" / "demo" / "services.rules.yml"
SOURCE: Final = "alertmanager"
"""How the demo calls the one that sends alerts."""
_ALERTMANAGERS: Final = ("prometheus-alertmanager", "alertmanager")
"""Debian's name, and its own."""


def installed() -> tuple[str, str] | None:
    """Return where Prometheus and Alertmanager are; None unless both are there."""
    prometheus = shutil.which("prometheus")
    alertmanager = next(filter(None, map(shutil.which, _ALERTMANAGERS)), None)
    return (prometheus, alertmanager) if prometheus and alertmanager else None


@dataclass(frozen=True)
class Monitors:
    """Both servers on loopback, with their files in ``home``."""

    prometheus: str
    alertmanager: str
    home: Path
    prometheus_port: int
    alertmanager_port: int
    rules: Sequence[Path] = (RULES, DEMO_RULES)
    every: str = "5s"
    """How often Prometheus looks."""

    @property
    def url(self) -> str:
        """Where one asks Prometheus."""
        return f"http://127.0.0.1:{self.prometheus_port}"

    @property
    def alertmanager_url(self) -> str:
        """Where alerts are sent."""
        return f"http://127.0.0.1:{self.alertmanager_port}"

    @property
    def token(self) -> Path:
        """The token with which Alertmanager posts signals (0600)."""
        return self.home / "token"

    def configure(self, scraped: Mapping[str, str], portal: str) -> None:
        """Write both configurations (JSON is YAML): what is scraped by job, and who is told."""
        private_directory(self.home)
        jobs = [_job(name, address) for name, address in scraped.items()]
        alertmanagers = [{"static_configs": [{"targets": [f"127.0.0.1:{self.alertmanager_port}"]}]}]
        self._write(
            "prometheus.yml",
            {
                "global": {"scrape_interval": self.every, "evaluation_interval": self.every},
                # An installed portal comes without the files beside it.
                "rule_files": [str(path) for path in self.rules if path.is_file()],
                "scrape_configs": jobs,
                "alerting": {"alertmanagers": alertmanagers},
            },
        )
        webhook = {
            "url": f"{portal}/api/v1/signals/{SOURCE}/",
            "http_config": {"authorization": {"credentials_file": str(self.token)}},
        }
        route = {"receiver": "gatehouse", "group_wait": "1s", "group_interval": "5s"}
        receiver = {"name": "gatehouse", "webhook_configs": [webhook]}
        self._write("alertmanager.yml", {"route": route, "receivers": [receiver]})

    def _write(self, name: str, document: Mapping[str, Any]) -> None:
        (self.home / name).write_text(json.dumps(document, indent=1), encoding="utf-8")

    def prometheus_command(self) -> list[str]:
        """Return the command that serves Prometheus."""
        return [
            self.prometheus,
            f"--config.file={self.home / 'prometheus.yml'}",
            f"--storage.tsdb.path={self.home / 'prometheus'}",
            "--storage.tsdb.retention.time=7d",
            f"--web.listen-address=127.0.0.1:{self.prometheus_port}",
            "--log.level=warn",
        ]

    def alertmanager_command(self) -> list[str]:
        """Return the command that serves Alertmanager, alone."""
        return [
            self.alertmanager,
            f"--config.file={self.home / 'alertmanager.yml'}",
            f"--storage.path={self.home / 'alertmanager'}",
            f"--web.listen-address=127.0.0.1:{self.alertmanager_port}",
            "--cluster.listen-address=",
            "--log.level=warn",
        ]


def _job(name: str, address: str) -> dict[str, Any]:
    host, slash, path = address.removeprefix("http://").partition("/")
    return {
        "job_name": name,
        "metrics_path": f"{slash}{path}" if path else "/metrics",
        "static_configs": [{"targets": [host]}],
    }
