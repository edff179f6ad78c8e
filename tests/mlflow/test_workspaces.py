"""Two workspaces of a real server have a model with the same name."""

from contextlib import closing

import pytest

from tests.deployments.executors.alias.scenario import AliasScenario
from tests.mlflow.conftest import PYTHON, serve_mlflow
from tests.models_registry.scenario import MLMODEL, RegistryScenario
from tests.support.mlflow_writer import MlflowWriter

pytestmark = pytest.mark.skipif(not PYTHON, reason="Needs a real MLflow server:  make test-mlflow")
HEADER = "X-MLFLOW-WORKSPACE"
NAME = "Credit Risk"


@pytest.fixture
def writer(tmp_path):
    with (
        serve_mlflow(tmp_path, "--enable-workspaces") as server,
        closing(MlflowWriter(server.url)) as writer,
    ):
        writer.http.post("/api/3.0/mlflow/workspaces", json={"name": "risk"}).raise_for_status()
        yield writer


def register(writer, workspace):
    writer.http.headers[HEADER] = workspace
    experiment = writer.call("POST", "experiments/create", name="credit")["experiment_id"]
    run = writer.run(experiment_id=experiment, params={"workspace": workspace})
    source = writer.call("GET", "runs/get", run_id=run)["run"]["info"]["artifact_uri"] + "/model"
    writer.file(f"{source.removeprefix('mlflow-artifacts:/')}/MLmodel", MLMODEL.encode())
    writer.model(NAME)
    for _ in range(3):
        writer.version(NAME, source=source, run_id=run)


def test_registry_reads_and_writes_only_its_workspace(cached_scenario, writer, settings):
    settings.CARRY_OUT_LEASE_SECONDS = 120
    register(writer, "default")
    register(writer, "risk")
    scenario = RegistryScenario.make(writer.url, cached_scenario.project, workspace="risk")
    assert scenario.sync().sentence == "Sync complete: 3 new versions."
    version = scenario.version(NAME)
    assert (version.parameters, version.digest_basis) == ({"workspace": "risk"}, "files")
    assert version.registry_url.endswith("/#/models/Credit%20Risk/versions/1?workspace=risk")

    cached_scenario.set_executor("alias", cached_scenario.production)
    team = AliasScenario(cached_scenario, scenario, writer, NAME)
    team.deploy(1)
    assert (team.champion, team.write_statuses()[0], team.poll()) == (
        1,
        "deployed (production)",
        [],
    )
    writer.http.headers[HEADER] = "default"
    assert (team.champion, team.tags(1)) == (None, {})
    assert "only the default workspace" in RegistryScenario.make(writer.url).sync().sentence

    scenario.change(workspace="rsik")
    scenario.hint(NAME)
    assert "Workspace 'rsik' not found" in scenario.sync().sentence
    assert scenario.names == [NAME]
