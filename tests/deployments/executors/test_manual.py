"""Manual deployments: a user with deploy permission reports the result."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput, NotFound, NotPermitted
from deployments.actions.report import report_result
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.errors import InvalidCallbackToken, NotAwaitingResult
from deployments.models import Deployment
from deployments.tasks import sweep
from tests import factories
from tests.deployments.scenario import get_step_states, run


@pytest.fixture
def deployment(scenario):
    scenario.set_executor("manual", timeout_seconds=7200)
    return run(scenario.request())


@pytest.fixture
def omar(scenario):
    """The operator."""
    return factories.member("omar", scenario.project, "operator")


def test_manual_deployment_waits_for_result(deployment):
    assert (deployment.state, deployment.change_request.state) == ("waiting", "deploying")
    assert get_step_states(deployment) == [("attest", "running")]


@pytest.mark.parametrize("given", [{}, {"timeout_seconds": 600}], ids=["default", "legacy default"])
def test_default_timeout_is_seven_days(given, scenario):
    scenario.set_executor("manual", **given)
    deployment = run(scenario.request())
    assert deployment.give_up_at - deployment.started_at > timedelta(days=6.9)
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()
    deployment.refresh_from_db()
    assert "timeout of 7 days" in deployment.reason


def test_reported_success_completes_deployment(deployment, omar):
    submit_manual_result(
        deployment.pk, result="succeeded", comment="copied to the shop floor", by=omar
    )
    deployment.refresh_from_db()
    assert deployment.state == "succeeded"
    assert deployment.change_request.state == "deployed"
    (event,) = attach_descriptions(Event.objects.filter(type="deployments.attested"))
    assert event.sentence.startswith("Omar reported that the deployment of CR-")
    assert event.sentence.endswith("succeeded. copied to the shop floor")


def test_reported_failure_fails_deployment_with_reason(deployment, omar):
    submit_manual_result(deployment.pk, result="failed", comment="the line was stopped", by=omar)
    deployment.refresh_from_db()
    assert (deployment.state, deployment.change_request.state) == ("failed", "failed")
    assert deployment.reason == (
        "A user reported a failure. the line was stopped. "
        "The release may be partly deployed, so check what is running."
    )
    entries = Event.objects.values_list("entry", flat=True)
    assert not any(b"the line was stopped" in bytes(entry) for entry in entries)
    assert get_step_states(deployment) == [("attest", "failed")]


@pytest.mark.parametrize("username", ["vera", "sofia", "tom", "olga"])
def test_reporting_requires_deploy_permission(deployment, username):
    with pytest.raises(NotPermitted):
        submit_manual_result(deployment.pk, result="succeeded", by=factories.person(username))


def test_service_account_cannot_report_result(scenario, deployment):
    service_account = factories.service_account(scenario.project, role="operator").user
    with pytest.raises(NotPermitted, match="Only a user"):
        submit_manual_result(deployment.pk, result="succeeded", by=service_account)


def test_result_cannot_be_reported_twice(deployment, omar):
    submit_manual_result(deployment.pk, result="succeeded", by=omar)
    with pytest.raises(NotAwaitingResult):
        submit_manual_result(deployment.pk, result="failed", comment="no", by=omar)


def test_failure_requires_reason(deployment, omar):
    with pytest.raises(InvalidInput, match="reason for the failure"):
        submit_manual_result(deployment.pk, result="failed", by=omar)


def test_manual_deployment_has_no_callback_token(deployment):
    with pytest.raises((InvalidCallbackToken, NotAwaitingResult)):
        report_result(deployment.pk, "", result="succeeded")


def test_cluster_deployment_rejects_manual_result(payments, omar):
    deployment = run(payments.request())
    with pytest.raises(NotAwaitingResult):
        submit_manual_result(deployment.pk, result="succeeded", by=omar)


def test_unknown_deployment_is_not_found(scenario, omar):
    with pytest.raises(NotFound):
        submit_manual_result(4711, result="succeeded", by=omar)


def test_deployment_errors_when_no_result_is_reported_in_time(deployment, omar):
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()
    deployment.refresh_from_db()
    assert (deployment.state, deployment.change_request.state) == ("errored", "errored")
    assert "7200 seconds" in deployment.reason


def test_switching_to_manual_replaces_cluster_timeout(payments, client):
    target = payments.staging.target
    client.force_login(payments.oskar)
    form = f"/projects/{payments.project.slug}/environments/staging/target/"
    client.post(form, {"executor": "manual", "timeout_seconds": target.timeout_seconds})
    target.refresh_from_db()
    assert (target.executor, target.timeout_seconds) == ("manual", 7 * 24 * 3600)
    client.post(form, {"executor": "manual", "timeout_seconds": 3600})
    target.refresh_from_db()
    assert target.timeout_seconds == 3600
