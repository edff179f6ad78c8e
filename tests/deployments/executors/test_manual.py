"""By hand: a person who may deploy says under their name how it went."""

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
from tests.deployments.scenario import run, steps_of


@pytest.fixture
def deployment(ground):
    ground.reached_by("manual", timeout_seconds=7200)
    return run(ground.request())


@pytest.fixture
def omar(ground):
    """The operator."""
    return factories.member("omar", ground.project, "operator")


def test_it_waits_for_a_person(deployment):
    assert (deployment.state, deployment.change_request.state) == ("waiting", "deploying")
    assert steps_of(deployment) == [("attest", "running")]


@pytest.mark.parametrize("given", [{}, {"timeout_seconds": 600}], ids=["unasked", "of old"])
def test_people_have_days_to_carry_it_out(given, ground):
    ground.reached_by("manual", **given)
    deployment = run(ground.request())
    assert deployment.give_up_at - deployment.started_at > timedelta(days=6.9)
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()
    deployment.refresh_from_db()
    assert "within 7 days" in deployment.reason


def test_an_operators_word_ends_it(deployment, omar):
    submit_manual_result(
        deployment.pk, result="succeeded", comment="copied to the shop floor", by=omar
    )
    deployment.refresh_from_db()
    assert deployment.state == "succeeded"
    assert deployment.change_request.state == "deployed"
    (told,) = attach_descriptions(Event.objects.filter(type="deployments.attested"))
    assert told.sentence.startswith("Omar attested that the deployment of CR-")
    assert told.sentence.endswith("succeeded. copied to the shop floor")


def test_an_operators_no_fails_it_with_the_reason(deployment, omar):
    submit_manual_result(deployment.pk, result="failed", comment="the line was stopped", by=omar)
    deployment.refresh_from_db()
    assert (deployment.state, deployment.change_request.state) == ("failed", "failed")
    assert deployment.reason == "A person reported a failure. the line was stopped"
    entries = Event.objects.values_list("entry", flat=True)
    assert not any(b"the line was stopped" in bytes(entry) for entry in entries)
    assert steps_of(deployment) == [("attest", "failed")]


@pytest.mark.parametrize("username", ["vera", "sofia", "tom", "olga"])
def test_who_may_not_deploy_there_may_not_attest(deployment, username):
    with pytest.raises(NotPermitted):
        submit_manual_result(deployment.pk, result="succeeded", by=factories.person(username))


def test_a_machine_may_not_attest(ground, deployment):
    machine = factories.service_account(ground.project, role="operator").user
    with pytest.raises(NotPermitted, match="Only a person"):
        submit_manual_result(deployment.pk, result="succeeded", by=machine)


def test_nobody_attests_twice(deployment, omar):
    submit_manual_result(deployment.pk, result="succeeded", by=omar)
    with pytest.raises(NotAwaitingResult):
        submit_manual_result(deployment.pk, result="failed", comment="no", by=omar)


def test_a_failure_needs_its_reason(deployment, omar):
    with pytest.raises(InvalidInput, match="why"):
        submit_manual_result(deployment.pk, result="failed", by=omar)


def test_there_is_no_token_for_what_is_done_by_hand(deployment):
    with pytest.raises((InvalidCallbackToken, NotAwaitingResult)):
        report_result(deployment.pk, "", result="succeeded")


def test_a_deployment_on_a_cluster_cannot_be_attested(payments, omar):
    deployment = run(payments.request())
    with pytest.raises(NotAwaitingResult):
        submit_manual_result(deployment.pk, result="succeeded", by=omar)


def test_a_deployment_that_does_not_exist_is_not_found(ground, omar):
    with pytest.raises(NotFound):
        submit_manual_result(4711, result="succeeded", by=omar)


def test_no_word_in_time_is_errored(deployment, omar):
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()
    deployment.refresh_from_db()
    assert (deployment.state, deployment.change_request.state) == ("errored", "errored")
    assert "7200 seconds" in deployment.reason


def test_the_limit_of_a_cluster_is_not_left_for_people(payments, client):
    target = payments.staging.target
    client.force_login(payments.oskar)
    form = f"/projects/{payments.project.slug}/environments/staging/target/"
    client.post(form, {"executor": "manual", "timeout_seconds": target.timeout_seconds})
    target.refresh_from_db()
    assert (target.executor, target.timeout_seconds) == ("manual", 7 * 24 * 3600)
    client.post(form, {"executor": "manual", "timeout_seconds": 3600})
    target.refresh_from_db()
    assert target.timeout_seconds == 3600
