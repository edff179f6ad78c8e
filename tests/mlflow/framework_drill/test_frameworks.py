"""Real PyTorch and TensorFlow models are imported from MLflow, gated, approved and deployed."""

import os
import subprocess

import pytest

from deployments.runner.model_metrics import refresh_due_metrics
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.vouch import vouch_for_version
from tests.mlflow.framework_drill.conftest import PROGRAMS, find_python
from tests.models_registry.metrics.scenario import comparison_gate
from tests.models_registry.scenario import RegistryScenario
from tests.releases.team import Team
from tests.support.suites import DRILL_ONLY

pytestmark = [*DRILL_ONLY, pytest.mark.slow, pytest.mark.timeout(900)]

HASHED = {"name": "hashed", "expression": 'item.digest_proof == "files"'}


@pytest.mark.parametrize("framework", ["pytorch", "tensorflow"])
def test_poor_model_is_blocked_and_good_one_is_deployed(db, request, framework):
    python = find_python(f"{framework.upper()}_PYTHON", f"{framework} and mlflow")
    server, name = request.getfixturevalue("real_mlflow"), f"digits-{framework}"
    subprocess.run(
        [python, PROGRAMS / f"train_{framework}.py", name],
        env=server.build_client_environment(os.environ),
        cwd=server.home,
        check=True,
    )
    team = Team(gates=[comparison_gate(), HASHED])
    spec = RegistrySpec(tracking_url=server.url, name_pattern=name)
    registry = create_registry(team.project, "main", spec, by=team.admin)
    mlflow = RegistryScenario(team.project, registry)
    mlflow.sync()

    def submit(version):
        vouch_for_version(version, by=team.cai)
        change = team.request(version.artifact_version)
        refresh_due_metrics(registry.pk)
        return team.refresh(change)

    poor, good = mlflow.version(name, 1), mlflow.version(name, 2)
    assert framework in good.flavours
    assert "64" in str(good.signature["inputs"])
    blocked = submit(poor)
    assert blocked.gate_results.get(name="quality").outcome == "fail", blocked.blocking
    change = submit(good)
    assert change.state == "awaiting_approval", change.blocking
    assert "holdout" in team.read(change, team.ben)
    team.ship(change)
    mlflow.sync()
    assert mlflow.findings == []
