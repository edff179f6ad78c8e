"""The local MLflow server, which `make run` starts if it was installed with `make mlflow`.

MLflow's dependencies conflict with Gatehouse's, so it has its own virtual environment.
"""

import base64
import os
import urllib.error
import urllib.request
from collections.abc import Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from pathlib import Path

from devkit.launcher.layout import ROOT

MLFLOW_VENV = ROOT / ".venv-mlflow"


def find_mlflow_python(environment: Path = MLFLOW_VENV) -> Path | None:
    """Return the Python interpreter that has MLflow installed, or None."""
    configured = os.environ.get("MLFLOW_PYTHON")
    python = Path(configured) if configured else environment / "bin" / "python"
    is_ready = python.exists() and (bool(configured) or (environment / ".ready").is_file())
    return python if is_ready else None


def generate_webhook_key() -> str:
    """Generate the key that MLflow uses to encrypt webhook secrets."""
    return base64.urlsafe_b64encode(os.urandom(32)).decode()


@dataclass(frozen=True)
class MlflowServer:
    """A tracking server that listens on loopback and stores its data in ``home``."""

    python: Path
    home: Path
    port: int
    webhook_key: str = field(repr=False)
    workers: int = 1
    """Number of server processes. MLflow's default is four, at about 256 MiB each."""

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def command(self) -> list[str]:
        """Return the command line that starts the server."""
        self.home.mkdir(mode=0o700, parents=True, exist_ok=True)
        command = [str(self.python), "-m", "mlflow", "server"]
        command += ["--host", "127.0.0.1", "--port", str(self.port), "--workers", str(self.workers)]
        command += ["--backend-store-uri", f"sqlite:///{self.home / 'mlflow.db'}"]
        command += ["--artifacts-destination", str(self.home / "artifacts")]
        return [*command, "--uvicorn-opts", "--log-level warning --no-access-log"]

    def environment(self) -> dict[str, str]:
        """Return the environment variables that the server needs."""
        return {
            "MLFLOW_DISABLE_TELEMETRY": "true",
            "MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false",
            # By default, MLflow does not send webhooks to local addresses.
            "MLFLOW_WEBHOOK_ALLOWED_SCHEMES": "http,https",
            "MLFLOW_WEBHOOK_ALLOW_PRIVATE_IPS": "true",
            "MLFLOW_WEBHOOK_CACHE_TTL": "1",
            # Without a fixed key, each process generates one and webhooks are unreadable after a
            # restart.
            "MLFLOW_WEBHOOK_SECRET_ENCRYPTION_KEY": self.webhook_key,
            "GIT_PYTHON_REFRESH": "quiet",
            "PYTHONPATH": "",  # use only MLflow's own packages
        }

    def is_ready(self) -> bool:
        """Return whether the health check passes."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"{self.url}/health", timeout=5) as response:
                return bool(response.status == HTTPStatus.OK)
        except urllib.error.URLError, OSError:
            return False

    def build_client_environment(self, parent: Mapping[str, str]) -> dict[str, str]:
        """Return the full environment for an MLflow client, without inherited Python or Django settings."""
        inherited = {k: v for k, v in parent.items() if not k.startswith(("PYTHON", "DJANGO_"))}
        return {**inherited, **self.environment(), "MLFLOW_TRACKING_URI": self.url}
