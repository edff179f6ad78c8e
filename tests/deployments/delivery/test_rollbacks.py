"""Rollbacks, prerequisites and the Deploy button for a model and its image, read at the destination."""

import pytest
import yaml
from django.utils import timezone

from deployments.findings.remediation import revert_drift
from deployments.runner.auto_rollback import submit_auto_rollback
from models_registry.models import AliasOrder
from models_registry.workers.registry_sync import apply_pending_alias_updates
from releases.history import DeploymentHistory
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.delivery.scenario import get_variables, observe, set_variables
from tests.deployments.delivery.test_gitops import BOUND, repository
from tests.deployments.executors.gitops.scenario import use_repository
from tests.deployments.executors.gitops.test_side_effects import VALUES, needs_helm
from tests.deployments.runner.test_auto_rollback import BAD, GOOD, enable_auto_rollback, health
from tests.deployments.scenario import run
from tests.releases.history.test_rollbacks import rollback
from tests.support.api_clients import create_api_client

__all__ = ["health", "repository"]


@pytest.fixture
def scenario(service, api):
    api.namespace()
    service.scenario.on_cluster(api.url)
    service.scenario.bind()
    return service.scenario


@pytest.fixture
def image(service, scenario):
    """Model 1 runs with this image, which came in a later release."""
    service.bind(alias="staging")
    service.deploy(service.model(1), scenario.version())
    return service.deploy(scenario.version()).release.artifact_versions.get()


def finish(service, request):
    return service.finish(service.scenario.complete_dry_run(request.number))


def assert_runs(api, number, image):
    assert get_variables(api.spec())["MODEL_URI"] == f"models:/churn/{number}"
    assert image.digest in str(api.spec())


def select_deploy(service, client, number):
    client.force_login(factories.admin())
    url = f"/model-versions/{service.registry.version('churn', number).pk}/deploy/"
    response = client.post(url, {"environment": "staging"})
    return service.scenario.complete_dry_run(int(response.url.strip("/").rpartition("-")[2]))


@pytest.mark.reasons("aliases_pending")
def test_pair_is_restored_and_the_alias_follows_once_mlflow_is_back(
    service, scenario, image, api, fake_mlflow, client
):
    service.deploy(service.model(2), scenario.version())
    assert service.read_alias() == "2"
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    request = finish(service, rollback(scenario))
    assert_runs(api, 1, image)
    apply_pending_alias_updates(service.registry.registry.pk)
    client.force_login(factories.admin())
    page = client.get(f"/change-requests/{request.label}/").text
    assert "will be retried" in page
    assert "No further action" not in page
    reader, verdict = (
        create_api_client(factories.admin()),
        f"/api/v1/change-requests/{request.number}/verdict/",
    )
    assert "Not restored yet: churn@staging." in reader.get(verdict).text
    fake_mlflow.faults.clear()
    AliasOrder.objects.update(try_at=timezone.now())
    assert service.read_alias() == "1"
    assert reader.get(verdict).json()["reasons"] == []
    assert "No further action" in client.get(f"/change-requests/{request.label}/").text


@pytest.mark.usefixtures("short_grace_period")
@pytest.mark.reasons("auto_rollback")
def test_failed_verification_restores_the_pair(service, scenario, image, api, health):
    enable_auto_rollback(scenario, api, health)
    health.answers = BAD
    failed = run(scenario.request(service.model(2), scenario.version()))
    health.answers = GOOD
    submit_auto_rollback(failed.pk)
    finish(service, ChangeRequest.objects.get(kind="rollback"))
    assert_runs(api, 1, image)


def test_reverting_model_drift_keeps_the_newer_image(service, image, api):
    set_variables(api, MODEL_URI="models:/churn/3")
    finding = next(row for row in observe() if row.facts.get("artifact") == "churn")
    finish(service, revert_drift(finding, reason="Drift.", by=factories.person("priya")))
    assert_runs(api, 1, image)


def test_deploy_button_adds_nothing_on_kubernetes(service, image, api, client):
    assert service.finish(select_deploy(service, client, 2)).release.version == "churn-2"
    assert_runs(api, 2, image)


@pytest.mark.parametrize("is_bound_later", [False, True])
def test_rollback_never_applies_a_model_that_was_not_applied(
    service, scenario, api, is_bound_later
):
    good = service.deploy(service.model(1), scenario.version())
    service.deploy(service.model(2), scenario.version())
    if is_bound_later:
        service.bind()
    history = DeploymentHistory.load(scenario.staging.pk)
    # Without a binding, the history follows the model's alias.
    assert (history.current_digest(service.model(1).artifact_id) is None) == is_bound_later
    request = finish(service, rollback(scenario))
    assert (request.release != good.release) == is_bound_later
    assert get_variables(api.spec()) == {}


def test_release_that_was_completed_after_binding_is_rolled_back_as_one_change(
    service, scenario, api
):
    good = service.deploy(scenario.version())
    set_variables(api, MODEL_URI="models:/churn/1")
    release = service.deploy(scenario.version(), service.model(2)).release
    service.bind()
    service.deploy(release=release)
    request = rollback(scenario)
    assert request.release == good.release
    assert "churn stays at 2" in str(request.risks)


def test_item_that_was_not_applied_is_not_verified(service, scenario, api):
    production = scenario.production
    release = service.deploy(service.model(1), scenario.version()).release
    scenario.policy("staged", only=production, requires={"verified_in": ["staging"]})
    api.namespace("live")
    scenario.on_cluster(api.url, production, "live")
    scenario.bind(environment=production)
    request = scenario.request(release=release, environment=production)
    assert (
        "without churn 1 (not applied)"
        in request.gate_results.get(name="verified in staging").detail
    )
    scenario.set_executor("manual", production)
    assert run(request) is None
    assert "did not apply churn 1" in request.blocking[0]


@needs_helm
def test_git_gets_the_images_only_with_new_values(service, forge, repository, client):
    scenario = service.scenario
    use_repository(scenario, forge.url, **BOUND)
    service.deploy(scenario.version(), service.model(1))
    assert service.finish(select_deploy(service, client, 2)).release.version == "churn-2"
    service.deploy(scenario.version(), values={"replicas": 3})
    before = yaml.safe_load(repository.read(VALUES))
    service.deploy(service.model(3), values={"replicas": 4})
    changes = {"replicas": 4, "modelUri": "models:/churn/3"}
    assert yaml.safe_load(repository.read(VALUES)) == before | changes
    assert finish(service, rollback(scenario)).release.restores
    assert yaml.safe_load(repository.read(VALUES)) == before
