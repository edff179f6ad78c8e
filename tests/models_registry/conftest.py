import pytest

from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter


@pytest.fixture
def standin(settings):
    """Start a fake MLflow server that Gatehouse is allowed to call."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    server = FakeMlflow()
    yield server
    server.stop()


@pytest.fixture
def anna(standin):
    """Return a client that writes to the fake MLflow server as a data scientist."""
    writer = MlflowWriter(standin.url)
    yield writer
    writer.close()


@pytest.fixture
def secrets(settings, tmp_path):
    """Return the directory for mounted MLflow secrets."""
    settings.MLFLOW_CREDENTIALS_DIR = str(tmp_path)
    return tmp_path


@pytest.fixture
def lab(kept_credit, standin):
    """Return a project with members and a registry that points to the fake server."""
    from tests.models_registry.scenario import RegistryScenario  # noqa: PLC0415 -- needs Django

    return RegistryScenario.make(standin.url, kept_credit)


@pytest.fixture
def tokens(settings, tmp_path):
    """Return the directory for mounted trigger secrets, and allow requests to loopback."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    settings.RETRAINING_SECRETS_DIR = str(tmp_path)
    settings.RETRAINING_SETTLE_SECONDS = 0
    return tmp_path


@pytest.fixture
def make_bench(db, tokens):
    """Return a function that creates a model in the project "credit" and a fake training tool."""
    from tests import factories  # noqa: PLC0415 -- needs Django
    from tests.models_registry.retraining_scenario import RetrainingScenario  # noqa: PLC0415 -- needs Django
    from tests.models_registry.scenario import create_model  # noqa: PLC0415 -- needs Django

    def small_model():
        project = factories.project("credit", environments=[])
        factories.member("tom", project)
        return create_model(project)

    benches = []

    def make(kind="airflow", model=None):
        model = model or small_model()
        benches.append(RetrainingScenario.make(model, kind, tokens))
        return benches[-1]

    yield make
    for bench in benches:
        bench.tool.stop()


@pytest.fixture
def bench(make_bench):
    """Return a model with an Airflow retraining trigger."""
    return make_bench()
