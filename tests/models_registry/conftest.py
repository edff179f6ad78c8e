import pytest

from tests.support.cached_fixtures import cached_fixture
from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter


@pytest.fixture
def fake_mlflow(settings):
    """Start a fake MLflow server that Gatehouse is allowed to call."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    server = FakeMlflow()
    yield server
    server.stop()


@pytest.fixture
def anna(fake_mlflow):
    """Return a client that writes to the fake MLflow server as a data scientist."""
    writer = MlflowWriter(fake_mlflow.url)
    yield writer
    writer.close()


@pytest.fixture
def secrets(settings, tmp_path):
    """Return the directory for mounted MLflow secrets."""
    settings.MLFLOW_CREDENTIALS_DIR = str(tmp_path)
    return tmp_path


@pytest.fixture
def model_project(cached_credit, fake_mlflow):
    """Return a project with members and a registry that points to the fake server."""
    from tests.models_registry.scenario import RegistryScenario  # noqa: PLC0415 -- needs Django

    return RegistryScenario.make(fake_mlflow.url, cached_credit)


@cached_fixture
def cached_imported_model(cached_credit):
    from tests.models_registry.scenario import save_imported_model  # noqa: PLC0415 -- needs Django

    return save_imported_model(cached_credit, versions=2)


@pytest.fixture
def imported_model(cached_imported_model, fake_mlflow):
    """Like ``model_project``, after importing a model with two versions."""
    return cached_imported_model.resume(fake_mlflow)


@pytest.fixture
def tokens(settings, tmp_path):
    """Return the directory for mounted trigger secrets, and allow requests to loopback."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    settings.RETRAINING_SECRETS_DIR = str(tmp_path)
    settings.RETRAINING_SETTLE_SECONDS = 0
    return tmp_path


@pytest.fixture
def add_retraining(db, tokens):
    """Return a function that gives a model a retraining trigger and a fake training tool."""
    from tests.models_registry.retraining_scenario import RetrainingScenario  # noqa: PLC0415 -- needs Django

    benches = []

    def add(kind, model):
        benches.append(RetrainingScenario.make(model, kind, tokens))
        return benches[-1]

    yield add
    for retraining in benches:
        retraining.tool.stop()


@cached_fixture
def cached_model():
    """A model in the project ``credit``."""
    from tests.models_registry.retraining_scenario import make_model  # noqa: PLC0415 -- needs Django

    return make_model()


@pytest.fixture
def make_retraining(cached_model, add_retraining):
    """Like ``add_retraining``, for the cached model."""
    return lambda kind="airflow": add_retraining(kind, cached_model)


@pytest.fixture
def retraining(make_retraining):
    """Return a model with an Airflow retraining trigger."""
    return make_retraining()
