"""A project whose registry is on a simulated managed service."""

from catalog.secrets.actions import set_secret
from models_registry.actions.create_registry import RegistrySpec, create_registry
from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.models_registry.scenario import MLMODEL, RegistryScenario

MODEL = "prod.risk.churn"
DATASET = {
    "tags": [{"key": "mlflow.data.context", "value": "training"}],
    "dataset": {"name": "loans", "digest": "c4cf349b", "source_type": "s3", "source": "{}"},
}


def connect_project(project, connection, pattern="prod.*", name="main"):
    server, address, secret = connection
    by = factories.person("oskar")
    set_secret(project, name=name, value=secret, hosts=["127.0.0.1"], by=by)
    spec = RegistrySpec(
        tracking_url=address, endpoint_url=server.url, credentials=name, name_pattern=pattern
    )
    return RegistryScenario(project, create_registry(project, name, spec, by=by))


def train(writer, name=MODEL, accuracy=0.9):
    """Register an MLflow 3 model with a run, a dataset, a metric and files."""
    run_id = writer.run(params={"C": 1}, datasets=[DATASET])
    model_id = writer.logged_model(run_id, depth="3")
    writer.measure(run_id, model_id, ("accuracy", accuracy, 0))
    files = {"MLmodel": MLMODEL, "model.skops": model_id, "env/ü 1+1.txt": "x", "empty": ""}
    for path, content in files.items():
        writer.file(f"0/models/{model_id}/artifacts/{path}", content.encode())
    return writer.version(name, source=f"models:/{model_id}", run_id=run_id, model_id=model_id)


def make_alias_team(scenario, connection, writer):
    """Import the model, and give production an alias target."""
    model_project = connect_project(scenario.project, connection)
    model_project.sync()
    scenario.set_executor("alias", scenario.production)
    return AliasScenario(scenario, model_project, writer, MODEL)
