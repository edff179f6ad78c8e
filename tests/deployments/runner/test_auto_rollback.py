"""A change that fails verification gets an automatic rollback request if the policy allows it."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.db import connections, transaction

from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from deployments.lifecycle.transitions import mark_errored
from deployments.live_state.rollback import get_active_pin
from deployments.models import Deployment
from deployments.runner.auto_rollback import submit_auto_rollback
from models_registry.models import Finding
from releases.actions.create_period import create_calendar_period
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import DeploymentScenario, expire_lease, run
from tests.deployments.webhook_receiver import Receiver

pytestmark = pytest.mark.usefixtures("short_grace_period")

AUTO_ROLLBACK = {"approvals": [], "after_failed_verification": True}
GOOD, BAD = [(200, {}, b"")], [(503, {}, b"")]


@pytest.fixture
def health():
    receiver = Receiver()
    receiver.answers = GOOD
    yield receiver
    receiver.stop()


def enable_auto_rollback(scenario: DeploymentScenario, api, health) -> DeploymentScenario:
    """Give staging a health check and a policy with automatic rollback."""
    check = {"kind": "http", "address": health.url, "name": "Health", "minutes": 0}
    scenario.on_cluster(api.url, checks=[check])
    scenario.policy("by-itself", rollback=AUTO_ROLLBACK)
    return scenario


@pytest.fixture
def payments(payments, api, health):
    return enable_auto_rollback(payments, api, health)


@pytest.fixture
def deployed(deployed, api, health):
    return enable_auto_rollback(deployed, api, health)


def deploy_unhealthy(payments, health) -> Deployment:
    """Deploy a release that fails its health check, then make the check pass again."""
    request = payments.request()
    health.answers = BAD
    deployment = run(request)
    health.answers = GOOD
    assert (deployment.state, deployment.is_to_take_back) == ("failed", True), deployment.reason
    return deployment


def resubmit_rollback(deployment: Deployment) -> list[ChangeRequest]:
    """Submit again, as after a worker died before recording that it had submitted the rollback."""
    Deployment.objects.filter(pk=deployment.pk).update(is_to_take_back=True)
    submit_auto_rollback(deployment.pk)
    return list(ChangeRequest.objects.filter(kind="rollback"))


def test_auto_rollback_is_submitted_once_deployed_and_pinned(payments, api, health):
    before = payments.version()
    run(payments.request(before))
    deployment = deploy_unhealthy(payments, health)
    submit_auto_rollback(deployment.pk)
    [rollback] = resubmit_rollback(deployment)
    assert (rollback.takes_back, rollback.requested_by) == (
        deployment.change_request,
        get_system_user(),
    )
    assert "Health: The check failed. The URL returned HTTP 503." in rollback.reason
    assert run(payments.complete_dry_run(rollback.number)).state == "succeeded"
    assert api.digests() == {before.digest}
    assert get_active_pin(payments.staging).change_request == rollback
    assert resubmit_rollback(deployment) == [rollback]


def test_failed_request_page_polls_for_rollback_and_links_to_it(deployed, health, client):
    deployment = deploy_unhealthy(deployed, health)
    client.force_login(factories.person("priya"))
    page = get_change_request_url(deployment.change_request_id)
    assert "hx-trigger" in client.get(page).content.decode()
    [rollback] = resubmit_rollback(deployment)
    html = client.get(page).content.decode()
    assert f'<a href="{get_change_request_url(rollback.number)}">{rollback.label}</a>' in html
    assert "hx-trigger" not in html
    assert (
        f'<a href="{page}">' in client.get(get_change_request_url(rollback.number)).content.decode()
    )


def test_request_announces_auto_rollback_before_approval(payments):
    assert any("submits a rollback request" in notice for notice in payments.submit().notices)
    payments.policy("people-ask")
    assert not any("submits a rollback request" in notice for notice in payments.submit().notices)


def test_no_auto_rollback_unless_policy_enables_it(payments, health):
    payments.policy("people-ask", rollback={"approvals": []})
    request = payments.request()
    health.answers = BAD
    assert not run(request).is_to_take_back


def test_auto_rollback_is_superseded_by_earlier_deployment(deployed, health):
    first = deployed.request(kind="emergency", incident="INC-1")
    second = deployed.request(
        kind="emergency", incident="INC-2"
    )  # a promotion would wait for the rollback
    health.answers = BAD
    deployment = run(first)
    health.answers = GOOD
    started = claim_deployment(
        second.number, worker="celery@one"
    )  # a queued rollback would go first
    [rollback] = resubmit_rollback(deployment)
    rollback = deployed.complete_dry_run(rollback.number)
    assert rollback.state == "queued"
    expire_lease(started.deployment)
    assert run(second).state == "succeeded"
    assert run(rollback) is None
    assert (rollback.state, get_active_pin(deployed.staging)) == ("superseded", None)
    ChangeRequest.objects.filter(pk=rollback.pk).update(takes_back=None)
    assert resubmit_rollback(deployment) == [rollback]


def test_errored_deployment_gets_no_auto_rollback(payments):
    request = payments.request()
    claim_deployment(request.number, worker="celery@dead")
    deployment = request.deployments.get()
    deployment.steps.create(position=99, verb="verify", title="Health", state="running")
    with transaction.atomic():
        mark_errored(
            Deployment.objects.lock_with_request(deployment.pk), why="The cluster is silent."
        )
    deployment.refresh_from_db()
    assert (deployment.state, deployment.is_to_take_back) == ("errored", False)


def test_no_auto_rollback_to_same_content(payments, health):
    release = payments.create_release(payments.version())
    run(payments.submit(release=release))
    again = payments.submit(release=release)
    health.answers = BAD
    deployment = run(again)
    submit_auto_rollback(deployment.pk)
    assert not ChangeRequest.objects.filter(kind="rollback").exists()
    assert "has the same content" in Finding.objects.get().sentence


def test_freeze_blocks_auto_rollback(deployed, health):
    deployment = deploy_unhealthy(deployed, health)
    details = {"name": "Year end", "reason": "Stop.", "projects": [deployed.project]}
    create_calendar_period("freeze", **details, by=factories.person("priya"))
    [rollback] = resubmit_rollback(deployment)
    rollback = deployed.complete_dry_run(rollback.number)
    assert rollback.state == "scheduled"
    assert "Year end" in rollback.held_by[0]


def test_missing_rollback_target_opens_finding(payments, health, client):
    deployment = deploy_unhealthy(payments, health)
    for _ in range(2):
        submit_auto_rollback(deployment.pk)
    assert not ChangeRequest.objects.filter(kind="rollback").exists()
    finding = Finding.objects.get()
    assert "has no earlier verified" in finding.sentence
    client.force_login(factories.person("priya"))
    assert deployment.change_request.label in client.get("/").content.decode()
    run(payments.request())
    finding.refresh_from_db()
    assert finding.state == "settled"


@pytest.mark.django_db(transaction=True)
def test_concurrent_workers_submit_one_rollback(deployed, health):
    deployment = deploy_unhealthy(deployed, health)
    barrier = threading.Barrier(2)

    def submit(_):
        barrier.wait(30)
        submit_auto_rollback(deployment.pk)
        connections.close_all()

    with ThreadPoolExecutor(2) as workers:
        list(workers.map(submit, range(2)))
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1
    assert not Finding.objects.exists()
