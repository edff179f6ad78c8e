"""The wizard finds an installed Helm release, and deploys to it with Helm."""

import pytest

from catalog.actions.create_project import create_project
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange
from deployments.targets.connection_test import run_pending_test
from tests import factories
from tests.deployments.targets.watched import read, renew_readings
from tests.portal.pages.test_setup import get_next_step, page_text
from tests.support.form_values import get_form_values
from tests.support.oci_registry import get_registry, requires_registry, unique_path
from tests.support.previews import confirm

pytestmark = requires_registry
URL = "/projects/orders/set-up/"


@pytest.fixture
def project(shop, kubectl):
    shop.scenario.staging.target.delete()
    shop.install("--set", "greeting=models:/fraud/1")
    kubectl("rollout", "status", "-n", shop.namespace, "deployment/api", "--timeout=60s")
    project = create_project(slug="orders", name="Orders", risk_tier="medium", by=factories.admin())
    factories.version(project, "fraud", "1", kind="model", uri="s3://models/fraud/1/")
    return project


@pytest.fixture
def step(project, client, shop):
    """Return a function that submits a step, lets the worker test the targets, and returns the page."""
    client.force_login(factories.admin())

    def submit_step(name, **changes):
        steps = client.get(URL).context["steps"]
        [form] = [row["form"] for row in steps if row["step"].name == name]
        response = client.post(f"{URL}{name}/", get_form_values(form, **changes), follow=True)
        assert confirm(response, follow=True).status_code < 300
        for environment in project.environments.all():
            run_pending_test(environment.target.pk)
        return client.get(URL)

    page = submit_step("environments", names="production", namespace=shop.namespace)
    assert get_next_step(page) == "helm"
    assert "shop (chart shop 1.0.0)" in page_text(page)
    return submit_step


@pytest.fixture
def source(shop):
    return get_registry().push_chart(unique_path("shop"), shop.archive.read_bytes()).uri


def test_release_is_adopted_with_its_registry_and_model_value(project, step, source):
    assert get_next_step(step("helm", chart_source=f"{source}-typo", is_plain_http=True)) == "helm"
    assert get_next_step(step("helm", chart_source=source)) == "policy"
    production = project.environments.get()
    assert production.target.executor == "helm"
    assert production.target.options["model_values"] == {"fraud": "greeting"}
    assert project.oci_registries.get().url == get_registry().url

    step("policy")
    assert get_next_step(step("people", members="sofia", reviewer="priya")) == "import"
    renew_readings()
    assert "production: CR-" in page_text(step("import"))
    imported = project.change_requests.get()
    names = set(imported.release.artifact_versions.values_list("artifact__name", flat=True))
    assert names == {"shop-chart", "payments-api", "fraud"}


def test_protected_target_changes_only_after_review(project, step, source):
    production = project.environments.get()
    factories.member("oskar", project)
    update_environment(production, protected=True, by=factories.admin())
    assert get_next_step(step("helm", chart_source=source)) == "helm"
    assert ConfigChange.objects.pending().filter(action="set_target").exists()


def test_only_administrators_set_the_target(project, step, client):
    client.force_login(factories.member("tom", project, "developer"))
    assert client.post(f"{URL}helm/", {}).status_code == 403


def test_release_in_a_shared_namespace_is_not_read(project, step, real_cluster, shop):
    real_cluster.shared_namespaces = [shop.namespace]
    real_cluster.save()
    test = read(project.environments.get().target)
    assert "helm_releases" not in test.inventory
    assert "Use the Helm executor" in test.sentence
