"""MLflow aliases follow verified deployments. Uses a real worker, the sandbox and a fake MLflow."""

import pytest
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import AliasOrder, Finding, ModelVersion, Sync
from models_registry.tasks import sweep
from tests import factories
from tests.deployments.scenario import SandboxApi
from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter
from tests.support.wait import wait_for

pytestmark = pytest.mark.slow

MODEL = "fraud"


@pytest.fixture
def api(sandbox_cluster):
    api = SandboxApi(sandbox_cluster.url)
    api.namespace()
    return api


@pytest.fixture
def fake_mlflow():
    server = FakeMlflow()
    yield server
    server.stop()


@pytest.fixture
def anna(fake_mlflow):
    writer = MlflowWriter(fake_mlflow.url)
    writer.model(MODEL)
    yield writer
    writer.close()


@pytest.fixture
def serving(live_worker, shared_scenario, api, fake_mlflow, anna):
    """Staging serves the first imported version, and the MLflow alias points to it."""
    scenario = shared_scenario
    anna.version(MODEL, source="s3://models/fraud/1", run_id=anna.run())
    create_registry(
        scenario.project, "main", RegistrySpec(tracking_url=fake_mlflow.url), by=scenario.oskar
    )
    first = wait_for_import(1)
    scenario.on_cluster(api.url)
    set_environment_alias(scenario.staging, "staging", by=scenario.oskar)
    scenario.bind_model(artifact=first.artifact.name)
    wait_until_deployed(scenario.request(first))
    wait_for(lambda: mlflow_aliases(fake_mlflow) == {"staging": 1})
    sweep_until(lambda: ModelVersion.objects.get().aliases == ["staging"])
    assert not Finding.objects.exists()
    return scenario


def wait_for_import(number):
    versions = ModelVersion.objects.filter(number=number, artifact_version__isnull=False)
    version = sweep_until(versions.select_related("artifact_version__artifact").first)
    return version.artifact_version


def add_second_version(anna):
    """Register a second version and import it, as after a webhook."""
    anna.version(MODEL, source="s3://models/fraud/2", run_id=anna.run())
    return wait_for_import(2)


def sweep_until(condition):
    """Repeat the periodic sweep, which skips a registry while a worker holds its lease."""

    def check():
        if not (value := condition()):
            Sync.objects.update(due_at=timezone.now())
            sweep()
        return value

    return wait_for(check, 60, every=1)


def wait_until_deployed(change_request):
    def is_deployed():
        change_request.refresh_from_db()
        return change_request.state == "deployed"

    wait_for(is_deployed)


def mlflow_aliases(fake_mlflow):
    return fake_mlflow.models[MODEL]["aliases"]


def model_page(client):
    client.force_login(factories.person("oskar"))
    model = ModelVersion.objects.first().model
    return client.get(
        reverse("models_registry:model", args=[model.pk]), follow=True
    ).content.decode()


def test_mlflow_outage_does_not_fail_deployment_and_alias_is_retried(
    serving, anna, fake_mlflow, api, client
):
    second = add_second_version(anna)
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    change_request = serving.request(second)
    wait_until_deployed(change_request)
    order = AliasOrder.objects.latest("pk")
    wait_for(lambda: AliasOrder.objects.get(pk=order.pk).sentence)
    assert api.serves() == {"s3://models/fraud/2/"}
    assert mlflow_aliases(fake_mlflow) == {"staging": 1}
    page = model_page(client)
    assert "Setting its alias staging failed and will be retried automatically" in page
    assert "HTTP 503" in page

    fake_mlflow.faults.clear()
    AliasOrder.objects.update(try_at=timezone.now())
    sweep_until(lambda: mlflow_aliases(fake_mlflow) == {"staging": 2})
    wait_for(lambda: AliasOrder.objects.get(pk=order.pk).state == "set")
    assert "will be retried automatically" not in model_page(client)
    change_request.refresh_from_db()
    assert change_request.state == "deployed"
    assert Event.objects.filter(type="releases.deployed").count() == 2


def test_alias_moved_outside_gatehouse_opens_finding(serving, anna, fake_mlflow):
    add_second_version(anna)
    anna.alias(MODEL, "staging", 2)
    finding = sweep_until(Finding.objects.first)
    assert finding.kind == "alias_moved"
    assert finding.environment == serving.staging
    assert "moved from version 1 to version 2 in MLflow, outside Gatehouse" in finding.sentence
    (event,) = Event.objects.filter(type="models_registry.found")
    assert event.facts["data"]["kind"] == "alias_moved"
