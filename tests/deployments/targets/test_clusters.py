"""Editing and removing a cluster."""

import pytest
from django.test import Client

from assurance.reconciliation.deployments import RECONCILIATION_CHECKS
from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import Conflict, InvalidInput
from catalog.models import Environment, User, get_system_user
from catalog.protection.errors import ConfigChangeOutdated
from catalog.secrets.actions import create_secret_binding, revoke_secret_binding
from catalog.secrets.models import SecretBinding
from deployments.actions.claim import claim_deployment
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.update_cluster import update_cluster
from deployments.errors import DeploymentInProgress
from deployments.executors.secrets import filter_by_credentials
from deployments.models import Cluster, Target
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.clearance import check_clearance
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.support.api_clients import create_api_client
from tests.support.closed_port import CLOSED_PORT, CLOSED_URL

pytestmark = pytest.mark.core

OTHER_URL = f"http://localhost:{CLOSED_PORT}"


@pytest.fixture
def cluster(scenario):
    """A cluster that staging watches. Nothing connects to it."""
    cluster = create_cluster("east", server=CLOSED_URL, credentials="east", by=factories.admin())
    scenario.set_executor("manual", cluster=cluster, namespace="payments")
    return cluster


def add_lending(cluster, namespace="lending", **fields):
    environment = factories.project("lending").environments.first()
    spec = TargetSpec(executor="manual", cluster=cluster, namespace=namespace, **fields)
    return set_target(environment, spec, by=factories.admin())


@pytest.mark.parametrize(
    "change", [{"server": OTHER_URL}, {"credentials": "west"}], ids=["url", "file"]
)
def test_repointing_needs_a_second_person_and_voids_approvals(scenario, cluster, change):
    scenario.policy(
        "one-approval",
        approvals=[{"name": "peer", "title": "Peer", "roles": ["security"], "required": 1}],
    )
    request = scenario.submit()
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    Environment.objects.filter(pk=scenario.staging.pk).update(protected=True)
    admin = create_api_client(factories.admin())

    response = admin.patch("/api/v1/clusters/east/", change, format="json")

    request.refresh_from_db()
    assert response.status_code == 202
    assert Cluster.objects.filter(server=CLOSED_URL, credentials="east").exists()
    assert check_clearance(request).granted
    path = f"/api/v1/config-changes/{response.json()['config_change']}/approve/"
    assert admin.post(path).status_code == 403
    User.objects.filter(username="tom").update(is_superuser=True)
    assert create_api_client(factories.person("tom")).post(path).status_code == 200
    assert Cluster.objects.filter(**change).exists()
    request.refresh_from_db()
    assert not check_clearance(request).granted
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    assert len(filter_by_credentials(Target.objects.all())) == 1


def test_a_proposal_does_not_cover_an_environment_that_was_protected_later(scenario, cluster):
    Environment.objects.filter(pk=scenario.staging.pk).update(protected=True)
    change = proposed(lambda: update_cluster(cluster, server=OTHER_URL, by=factories.admin()))
    Environment.objects.filter(target=add_lending(cluster)).update(protected=True)
    User.objects.filter(username="tom").update(is_superuser=True)

    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=factories.person("tom"))


def test_a_cluster_is_not_repointed_during_a_deployment(scenario, cluster):
    claim_deployment(scenario.request().number, worker="one")

    with pytest.raises(DeploymentInProgress):
        update_cluster(cluster, server=OTHER_URL, by=factories.admin())


def test_new_credentials_are_limited_to_the_projects_that_had_the_old_ones(scenario, cluster):
    admin = factories.admin()
    add_lending(cluster)
    shared = SecretBinding.objects.get(name="east")
    create_secret_binding(
        name="east", source="kubernetes", project=scenario.project, host="127.0.0.1", by=admin
    )
    revoke_secret_binding(shared.pk, by=admin)

    update_cluster(cluster, credentials="west", by=admin)

    allowed = filter_by_credentials(Target.objects.all())
    assert [target.environment for target in allowed] == [scenario.staging]
    with pytest.raises(InvalidInput, match="reserved for the project"):
        update_cluster(cluster, credentials="lending.kubeconfig", by=admin)


def test_sharing_a_namespace(scenario, cluster):
    admin = factories.admin()
    Environment.objects.update(protected=True)
    proposed(lambda: update_cluster(cluster, shared_namespaces=["payments"], by=admin))
    Environment.objects.update(protected=False)
    cluster = update_cluster(cluster, shared_namespaces=["payments"], by=admin)
    assert Target.objects.get().revision == 1
    scenario.set_executor("manual", cluster=cluster, namespace="payments", selector="team=pay")
    add_lending(cluster, "payments", selector="team=lend")

    with pytest.raises(Conflict, match="lending, payments share the namespace"):
        update_cluster(cluster, shared_namespaces=[], by=admin)


def test_clusters_are_managed_on_their_pages(scenario, cluster):
    browser = Client()
    browser.force_login(factories.admin(), backend="django.contrib.auth.backends.ModelBackend")

    for fields in (
        {"server": "nonsense"},
        {"server": "https://a:b@localhost"},
        {"credentials": "../key"},
        {"shared_namespaces": "A_b"},
    ):
        assert browser.post("/clusters/east/", fields).status_code == 422, fields
    assert "these environments use it" in browser.post("/clusters/east/remove/").text
    assert "/clusters/west/" in browser.post("/clusters/", {"name": "west"}, follow=True).text
    assert browser.post("/clusters/west/", {"credentials": "west"}).status_code == 302
    assert "Removed the cluster west" in browser.post("/clusters/west/remove/", follow=True).text
    assert RECONCILIATION_CHECKS[0].compare().ok


def test_only_administrators_see_the_pages(scenario, cluster):
    browser = Client()
    browser.force_login(scenario.oskar, backend="django.contrib.auth.backends.ModelBackend")

    for path in ("/clusters/", "/clusters/east/", "/clusters/east/remove/"):
        assert browser.post(path, {"name": "west"}).status_code == 403
