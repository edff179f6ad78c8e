"""Choosing the mode. tests/cluster/test_admission.py covers what the cluster then does."""

from datetime import timedelta

import pytest
import yaml
from django.utils import timezone

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.errors import InvalidState
from catalog.models import ConfigChange
from deployments.admission import tasks
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.models import Enforcement
from deployments.admission.status import get_status
from deployments.errors import InvalidTarget
from deployments.runner.deploy import run_deployment
from portal.configuration.apply import apply_configuration
from portal.configuration.export import export_configuration
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client

PAGE = "/projects/payments/environments/staging/enforcement/"
URL = f"/api/v1{PAGE}"


@pytest.fixture
def owner(scenario):
    return create_api_client(scenario.oskar)


def get_mode(owner):
    return owner.get(URL).json()["mode"]


def test_mode_needs_a_namespace(scenario, owner):
    assert owner.get(URL).json()["status"] == "off"
    assert owner.put(URL, {"mode": "off"}).status_code == 200
    assert owner.put(URL, {"mode": "audit"}).status_code == 400
    for response in (owner.put(URL, {"mode": "warn"}), owner.get(f"{URL}manifests/")):
        assert response.status_code == 409
        assert "needs a cluster and namespace" in response.json()["detail"]


def test_enforce_is_offered_only_after_an_import(payments, owner, client):
    assert "Import the live state" in owner.put(URL, {"mode": "enforce"}).json()["detail"]
    client.force_login(payments.oskar, backend="django.contrib.auth.backends.ModelBackend")
    page = client.get(PAGE).text
    assert 'value="warn"' in page
    assert 'value="enforce"' not in page
    assert client.post(PAGE, {"mode": "enforce"}).status_code == 409
    assert client.post(PAGE, {"mode": "warn"}).status_code == 302
    assert get_mode(owner) == "warn"
    *_, role = yaml.safe_load_all(client.get(f"{PAGE}manifests/").text)
    assert role["metadata"]["namespace"] == "payments"


def test_shared_namespace_is_rejected_in_either_order(payments, api):
    payments.on_cluster(api.url, payments.production)
    with pytest.raises(InvalidState, match="shared with another environment"):
        set_enforcement(payments.staging, mode="warn", by=payments.oskar)

    payments.on_cluster(api.url, payments.production, namespace="other")
    set_enforcement(payments.staging, mode="warn", by=payments.oskar)
    with pytest.raises(InvalidTarget, match="cannot be shared"):
        payments.on_cluster(api.url, payments.production)
    with pytest.raises(InvalidTarget, match="Turn it off"):
        payments.on_cluster(api.url, namespace="third")
    with pytest.raises(InvalidTarget, match="Turn it off"):
        payments.set_executor("manual")


def test_lowering_a_protected_environment_needs_a_second_person(payments, owner):
    update_environment(payments.staging, protected=True, by=payments.oskar)
    assert owner.put(URL, {"mode": "warn"}).status_code == 200
    response = owner.put(URL, {"mode": "off"})
    assert (response.status_code, get_mode(owner)) == (202, "warn")
    change = ConfigChange.objects.get(pk=response.json()["config_change"])
    approve_config_change(change, by=factories.admin())
    assert get_mode(owner) == "off"


def test_cluster_without_the_policy_delays_a_deployment_for_one_attempt(payments, owner):
    owner.put(URL, {"mode": "warn"})
    request = payments.request()
    assert run_deployment(request.pk, worker="one") is not None
    assert {step.state for step in request.deployments.get().steps.all()} == {"pending"}
    tasks.sweep()
    tasks.check(Enforcement.objects.due().get().pk)
    assert not Enforcement.objects.due().exists()
    request.deployments.update(try_again_at=None, lease_until=timezone.now())
    assert run(request).state == "succeeded"
    assert Enforcement.objects.due().exists()
    status = owner.get(URL).json()
    assert status["status"] == "not_installed"
    assert "install the admission manifests" in status["message"]


@pytest.mark.parametrize(
    ("fields", "state"),
    [
        ({}, "enforced"),
        ({"age": timedelta(minutes=3)}, "unknown"),
        ({"probe_error": "Timed out."}, "unknown"),
        ({"probed_target_revision": 0}, "pending"),
        ({"probe": "warned"}, "not_installed"),
        ({"probe": "admitted"}, "not_installed"),
        ({"mode": "warn"}, "pending"),
    ],
)
def test_enforced_needs_a_recent_rejected_probe(scenario, fields, state):
    target = scenario.set_executor("manual")
    values = {
        "mode": "enforce",
        "allowlist": {"mode": "enforce", "revision": "r"},
        "probe": "rejected",
        "probed_revision": "r",
        "probed_target_revision": target.revision,
        **fields,
    }
    probed_at = timezone.now() - values.pop("age", timedelta())
    row = Enforcement(environment=target.environment, probed_at=probed_at, **values)
    assert get_status(row).state == state


def test_configuration_file_carries_the_mode(payments, owner):
    owner.put(URL, {"mode": "warn"})
    exported = export_configuration(payments.oskar, "payments")

    def apply(mode):
        content = exported.replace("enforcement: warn", f"enforcement: {mode}")
        result = apply_configuration([{"name": "a.yaml", "content": content}], by=factories.admin())
        return [change.status for change in result.changes], get_mode(owner)

    assert apply("warn") == ([], "warn")
    assert apply("enforce") == (["deferred"], "warn")
    assert apply("off") == (["immediate"], "off")
    assert apply("warn") == (["immediate"], "warn")
