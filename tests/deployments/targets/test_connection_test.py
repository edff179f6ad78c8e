"""The connection test runs when a deployment target is saved, and on request."""

import pytest
from django.urls import reverse
from playwright.sync_api import expect

from catalog.errors import NotPermitted
from deployments import tasks
from deployments.actions.request_connection_test import request_connection_test
from deployments.errors import InvalidTarget
from deployments.models import Target, TargetTest
from deployments.models.target_test import PENDING_TIMEOUT
from deployments.targets import connection_test
from tests import factories
from tests.support.broker import capture_tasks
from tests.support.browser import axe_violations


def run_connection_test(environment):
    target = Target.objects.get(environment=environment)
    connection_test.run_pending_test(target.pk)
    return TargetTest.objects.get(target=target)


def test_existing_namespace_is_ready_and_lists_bindable_workloads(scenario, api, client):
    scenario.on_cluster(api.url)
    api.kubectl_apply("api", "registry.example/payments-api:1")
    scenario.version()
    outcome = run_connection_test(scenario.staging)
    assert outcome.result == "ready"
    assert [workload["name"] for workload in outcome.workloads] == ["api"]
    client.force_login(scenario.oskar)
    page = client.get(reverse("deployments:target-settings", args=["payments", "staging"]))
    [offered] = page.context["bindable"]
    form = client.get(offered["url"]).context["form"]
    assert form["workload"].value() == "api"
    assert form["container"].value() == offered["container"]
    scenario.bind(container=offered["container"])
    page = client.get(reverse("deployments:target-settings", args=["payments", "staging"]))
    assert page.context["bindable"] == []


def test_missing_namespace_is_reported(scenario, api):
    scenario.on_cluster(api.url, namespace="nowhere")
    outcome = run_connection_test(scenario.staging)
    assert outcome.result == "refused"
    assert outcome.sentence.startswith("Namespace nowhere does not exist")


def test_environment_page_leads_from_a_failed_test_to_a_new_one(scenario, api, client):
    scenario.on_cluster(api.url, namespace="nowhere")
    run_connection_test(scenario.staging)
    client.force_login(scenario.oskar)
    page = client.get(reverse("deployments:environment", args=["payments", "staging"])).text
    settings_url = reverse("deployments:target-settings", args=["payments", "staging"])
    assert f'href="{settings_url}">Test again' in page


def test_missing_namespace_is_created_on_request(scenario, api):
    scenario.on_cluster(api.url, namespace="nowhere")
    request_connection_test(scenario.staging, prepare=True, by=scenario.oskar)
    outcome = run_connection_test(scenario.staging)
    assert (outcome.result, "nowhere was created" in outcome.sentence) == ("ready", True)
    request_connection_test(scenario.staging, by=scenario.oskar)
    assert "nowhere exists" in run_connection_test(scenario.staging).sentence


def test_unavailable_cluster_is_not_reported_as_rejection(scenario, api):
    scenario.on_cluster(api.url)
    api.fault("error", status=503)
    assert run_connection_test(scenario.staging).result == "no_answer"


def test_connection_test_requires_manage_permission_and_target(scenario):
    with pytest.raises(NotPermitted):
        request_connection_test(scenario.staging, by=factories.person("tom"))
    with pytest.raises(InvalidTarget):
        request_connection_test(scenario.staging, by=scenario.oskar)


def test_sweep_requeues_lost_connection_test(scenario, api):
    scenario.on_cluster(api.url)
    pending = TargetTest.objects.get()
    TargetTest.objects.update(asked_at=pending.asked_at - PENDING_TIMEOUT)
    with capture_tasks() as sent:
        tasks.sweep()
    assert sent == [(connection_test.CONNECTION_TEST_TASK, pending.pk)]


@pytest.mark.browser
@pytest.mark.slow
def test_target_page_reports_missing_namespace_and_retests(
    shared_scenario, api, page, live_server, client
):
    shared_scenario.cluster(api.url)
    client.force_login(shared_scenario.oskar)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])

    page.goto(reverse("deployments:environment", args=["payments", "staging"]))
    page.get_by_role("link", name="Configure target").click()
    expect(page.get_by_label("Webhook URL")).to_be_hidden()
    page.get_by_label("Executor").select_option("webhook")
    expect(page.get_by_label("Webhook URL")).to_be_visible()
    expect(page.get_by_label("Namespace")).to_be_visible()  # any executor can be watched
    page.get_by_label("Executor").select_option("kubernetes")
    page.get_by_label("Namespace").fill("nowhere")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Save target").click()

    expect(page.get_by_text("Testing connection…")).to_be_visible()
    run_connection_test(shared_scenario.staging)
    expect(page.get_by_text("Namespace nowhere does not exist")).to_be_visible()
    assert axe_violations(page) == []

    api.namespace("nowhere")
    page.get_by_role("button", name="Test connection").click()
    expect(page.get_by_text("Testing connection…")).to_be_visible()
    run_connection_test(shared_scenario.staging)
    expect(page.get_by_text("Connected to Kubernetes")).to_be_visible()
