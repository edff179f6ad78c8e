"""A target that names model versions has no alias unless asked, and an outage delays only changes."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.update_environment import update_environment
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import ModelVersion, Sync
from models_registry.sync.aliases import get_environment_alias, queue_alias_updates
from models_registry.sync.serving import get_serving_environments
from tests.catalog.protection.helpers import proposed
from tests.deployments.scenario import run


@pytest.fixture
def scenario(service, api):
    service.scenario.on_cluster(api.url)
    service.scenario.bind()
    return service.scenario


def test_new_bound_target_claims_no_alias(service, scenario):
    service.bind()
    service.deploy(scenario.version(), service.model(1))
    assert (get_environment_alias(scenario.staging), service.read_alias()) == ("", None)
    assert get_serving_environments(service.registry.version("churn", 1)) == [scenario.staging]


def test_alias_that_was_moved_keeps_moving(service, scenario):
    release = scenario.request(scenario.version(), service.model(1)).release
    queue_alias_updates(scenario.staging, release.pk, change_request=1)
    service.bind()
    assert get_environment_alias(scenario.staging) == "staging"


def test_chosen_alias_stays(service, scenario):
    set_environment_alias(scenario.staging, "candidate", by=scenario.oskar)
    service.bind()
    assert get_environment_alias(scenario.staging) == "candidate"


def test_loading_by_alias_asks_for_the_default(service, scenario, api):
    service.bind()
    scenario.on_cluster(api.url, loaded_by_alias="greeting")
    assert get_environment_alias(scenario.staging) == "staging"


def test_outage_delays_only_a_changed_model(service, scenario, fake_mlflow):
    service.bind()
    service.deploy(scenario.version(), service.model(1))
    fake_mlflow.faults.append(lambda call, params: (503, b"", "text/plain"))
    service.registry.sync()
    long_ago = timezone.now() - timedelta(hours=1)
    Sync.objects.update(succeeded_at=long_ago)
    ModelVersion.objects.update(confirmed_at=long_ago)
    fake_mlflow.calls.clear()
    service.deploy(scenario.version(), service.model(1))
    assert fake_mlflow.calls == []
    changed = scenario.request(service.model(2))
    assert run(changed) is None
    changed.refresh_from_db()
    assert "is not responding" in changed.held_by[0]


def test_deselecting_a_model_whose_alias_is_protected_needs_a_review(service, scenario):
    service.deploy(scenario.version())
    update_environment(scenario.staging, protected=True, by=scenario.oskar)
    service.registry.change(name_pattern="churn, greeting")
    proposed(lambda: service.registry.change(name_pattern="greeting"))
