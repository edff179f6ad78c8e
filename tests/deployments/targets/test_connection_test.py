"""Whether the portal can work there is known as soon as somebody says how an environment is reached."""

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
from tests.support.browser import axe_violations


def answered(environment):
    target = Target.objects.get(environment=environment)
    connection_test.run_pending_test(target.pk)
    return TargetTest.objects.get(target=target)


def test_a_namespace_that_is_there_is_ready_and_its_workloads_can_be_bound(ground, api, client):
    ground.on_cluster(api.url)
    api.by_kubectl("api", "registry.example/payments-api:1")
    ground.version()
    found = answered(ground.staging)
    assert found.result == "ready"
    assert [each["name"] for each in found.workloads] == ["api"]
    client.force_login(ground.oskar)
    page = client.get(reverse("deployments:environment", args=["payments", "staging"]))
    [offered] = page.context["bindable"]
    form = client.get(offered["url"]).context["form"]
    assert form["workload"].value() == "api"
    assert form["container"].value() == offered["container"]
    ground.bind(container=offered["container"])
    page = client.get(reverse("deployments:environment", args=["payments", "staging"]))
    assert page.context["bindable"] == []


def test_a_namespace_that_is_not_there_is_said_at_once(ground, api):
    ground.on_cluster(api.url, namespace="nowhere")
    found = answered(ground.staging)
    assert found.result == "refused"
    assert found.sentence.startswith("The cluster has no namespace nowhere.")


def test_a_namespace_that_is_missing_is_made_for_whoever_asks_for_it(ground, api):
    ground.on_cluster(api.url, namespace="nowhere")
    request_connection_test(ground.staging, prepare=True, by=ground.oskar)
    found = answered(ground.staging)
    assert (found.result, "nowhere was created" in found.sentence) == ("ready", True)
    request_connection_test(ground.staging, by=ground.oskar)
    assert "nowhere is there" in answered(ground.staging).sentence


def test_a_cluster_that_does_not_answer_is_no_refusal(ground, api):
    ground.on_cluster(api.url)
    api.fault("error", status=503)
    assert answered(ground.staging).result == "no_answer"


def test_only_who_manages_the_project_tests_its_targets(ground):
    with pytest.raises(NotPermitted):
        request_connection_test(ground.staging, by=factories.person("tom"))
    with pytest.raises(InvalidTarget):
        request_connection_test(ground.staging, by=ground.oskar)


def test_a_lost_question_is_asked_again(ground, api, monkeypatch):
    ground.on_cluster(api.url)
    waiting = TargetTest.objects.get()
    TargetTest.objects.update(asked_at=waiting.asked_at - PENDING_TIMEOUT)
    sent = []
    monkeypatch.setattr(tasks, "nudge_again", lambda task, pk: sent.append((task, pk)))
    tasks.sweep()
    assert sent == [(connection_test.CONNECTION_TEST_TASK, waiting.pk)]


@pytest.mark.browser
@pytest.mark.slow
def test_who_names_a_target_that_does_not_exist_is_told_and_led_on(
    shared_ground, api, page, live_server, client
):
    shared_ground.cluster(api.url)
    client.force_login(shared_ground.oskar)
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])

    page.goto(reverse("deployments:environment", args=["payments", "staging"]))
    page.get_by_role("link", name="Set the target").click()
    expect(page.get_by_label("Webhook address")).to_be_hidden()
    page.get_by_label("Who does the work").select_option("webhook")
    expect(page.get_by_label("Webhook address")).to_be_visible()
    expect(page.get_by_label("Namespace")).to_be_hidden()
    page.get_by_label("Who does the work").select_option("kubernetes")
    page.get_by_label("Namespace").fill("nowhere")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Save the target").click()

    expect(page.get_by_text("Being tested …")).to_be_visible()
    answered(shared_ground.staging)
    expect(page.get_by_text("The cluster has no namespace nowhere.")).to_be_visible()
    assert axe_violations(page) == []

    api.namespace("nowhere")
    page.get_by_role("button", name="Test it").click()
    expect(page.get_by_text("Being tested …")).to_be_visible()
    answered(shared_ground.staging)
    expect(page.get_by_text("The portal can work there")).to_be_visible()
