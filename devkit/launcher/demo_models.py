"""Train the demo credit model in the local MLflow server and connect the server to Gatehouse.

This runs in the background after every start, because MLflow starts slowly and its port may change.
"""

import subprocess
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from devkit.launcher import preparation
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.mlflow import MlflowServer
from devkit.launcher.processes import SUPERVISED_VARIABLE

_TRAINING_SCRIPT = ROOT / "devkit" / "demo" / "credit_model.py"
_START_SECONDS = 300.0


@dataclass(frozen=True)
class DemoModelSetup:
    """Background task that sets up the demo models."""

    server: MlflowServer
    layout: InstallationPaths
    environment: Mapping[str, str]
    report: Callable[[str], None]

    def run(self) -> None:
        """Train the models once and connect the registry. Print a message on failure."""
        try:
            self._wait_for_mlflow()
            preparation.run_once(self.layout.demo_models, "trained", self._train)
            preparation.run_management_command(self.environment, "connect_demo_models")
        except StartupError as error:
            self.report(f"cannot set up the demo models: {error}")

    def _wait_for_mlflow(self) -> None:
        deadline = time.monotonic() + _START_SECONDS
        while not self.server.is_ready():
            if time.monotonic() > deadline:
                raise StartupError(f"MLflow did not start. See {self.layout.logs / 'mlflow.log'}.")
            time.sleep(0.5)

    def _train(self) -> None:
        inherited = self.server.build_client_environment(self.environment)
        result = subprocess.run(
            # -P keeps modules next to the script from shadowing the standard library.
            [str(self.server.python), "-P", str(_TRAINING_SCRIPT)],
            env={**inherited, SUPERVISED_VARIABLE: str(self.layout.home)},
            cwd=self.layout.mlflow,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode:
            raise StartupError(f"training failed:\n{result.stderr[-2000:]}")
